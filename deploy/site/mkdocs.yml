# The site that deploy/docs builds. hooks.py makes the menu from docs/README.md.
site_name: Busbar
docs_dir: ../../docs
site_dir: ../../dist/manual
use_directory_urls: false
strict: true
validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn
not_in_nav: |
  /internals/aws/
  /internals/decisions/
hooks: [hooks.py]

theme:
  name: material
  custom_dir: theme
  # The theme's fonts would come from another host.
  font: false
  favicon: icon.svg
  icon: {logo: material/transit-connection-horizontal}
  features: [content.code.copy, navigation.footer, navigation.prune, navigation.sections, navigation.tabs]
  palette: {primary: blue grey, accent: blue}
extra_css: [manual.css]
extra:
  polyfills: [search.js]

plugins: [search]

markdown_extensions:
  - sane_lists
  - tables
  - pymdownx.betterem
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true
      # The same anchors as in the repository's web view.
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}
