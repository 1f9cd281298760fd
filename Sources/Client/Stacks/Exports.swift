// The interface of this module uses types of this one, such as `StackOutput`, so an import includes it.
@_exported import StackFormat
