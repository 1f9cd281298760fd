// The interface of this module uses types of these modules, such as `BusAddress`, so an import of this one includes them.
@_exported import Arrivals
@_exported import Deduplication
@_exported import History
@_exported import Letters
@_exported import RetainedModel
@_exported import RuleCatalog
