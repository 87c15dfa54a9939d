# Tables as people save them: encodings, separators, spellings. Reads from memory or a file that the caller opened.
sheet_lib = static_library(
  'gs_sheet',
  files(
    'column.c',
    'doubts.c',
    'header.c',
    'ids.c',
    'layout.c',
    'objects.c',
    'sheet.c',
    'spelled.c',
    'spelled_date.c',
    'spelled_number.c',
    'split.c',
    'text.c',
    'type_names.c',
  ),
  include_directories: [public_include, root_include],
  dependencies: [crdt],
)
sheet = declare_dependency(link_with: sheet_lib, include_directories: root_include, dependencies: [crdt])
