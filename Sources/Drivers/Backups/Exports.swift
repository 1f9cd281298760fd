// The interface of this module uses types of these modules, such as `Incarnation`, so an import of this one includes them.
@_exported import Trust
