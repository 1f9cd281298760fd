// The interface of this module uses types of these, such as `ProxySettings` and `JoinFailure`, so an import includes them.
@_exported import ClientSettings
@_exported import TextFiles
@_exported import Trust
