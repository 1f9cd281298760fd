// The interface of this module uses types of this one, such as `JoinFailure`, so an import includes it.
@_exported import Trust
