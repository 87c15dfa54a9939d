# Pages whose commands are run, and whose answers must be as shown. As root or where user namespaces are allowed.
foreach page : [
  'README', 'docs/actions', 'docs/game-servers', 'docs/players', 'docs/revisions', 'docs/testing', 'docs/tutorial',
  'docs/guides/analytics', 'docs/guides/api', 'docs/guides/clients', 'docs/guides/edge', 'docs/guides/homes',
  'docs/guides/importing', 'docs/guides/live', 'docs/guides/modeling', 'docs/guides/moving', 'docs/guides/rules',
  'docs/guides/subscriptions', 'docs/guides/tour', 'docs/operations/deployment', 'docs/operations/maintenance',
  'docs/operations/personal-data', 'docs/operations/postgresql', 'docs/operations/runbook',
  'docs/operations/security', 'docs/operations/shards', 'sql/QUERIES']
  test('page_' + page.split('/')[-1].to_lower(), python3, suite: 'integration', timeout: 240,
    args: [files('pages.py'), globalstate_exe, meson.project_source_root() / page + '.md'])
endforeach

test('answers', python3, args: files('test_answers.py'), suite: 'tidy')

# What an operator can meet is explained.
test('operations', python3, args: [files('operations.py'), meson.project_source_root()], suite: 'tidy')

test('manual_links', python3, args: files('test_manual_links.py'), suite: 'tidy')

test('message_links', python3, args: files('test_message_links.py'), suite: 'tidy')

test('upgrading', python3, args: files('test_upgrading.py'), suite: 'tidy')

test('threat_model_tests', python3, args: files('threat_model.py'), suite: 'tidy')

# Tables that the program makes.
reference = [files('reference.py'), globalstate_exe, openapi_document[0], files(
  '../../docs/reference/api-reference.md', '../../docs/reference/commands.md',
  '../../docs/reference/configuration.md', '../../docs/reference/errors.md')]
test('reference', python3, args: reference + ['--check'], suite: 'tidy')
typescript_generator = files('../../clients/typescript/generate.py')
alias_target('reference',
  run_target('reference-docs', command: [python3, reference]),
  run_target('reference-typescript', command: [python3, typescript_generator, openapi_document[0]]))
