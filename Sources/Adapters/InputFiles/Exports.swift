// The interface of this module uses types of this one, such as `InputFailure`, so an import includes it.
@_exported import TypedInput
