# The parts of the API's document that belong to no route.
openapi_assembler = files('assemble.py')
openapi_parts = files(
  'codes.yaml',
  'document.yaml',
  'schemas/common.yaml',
  'schemas/ops.yaml',
  'schemas/state.yaml',
  'shared.yaml',
)
openapi_tools = files('game_servers.py', 'routes.py')
