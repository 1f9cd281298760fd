// The interface of this module uses types of this one, such as `FunctionVersion`, so an import includes it.
@_exported import WorkerProtocol
