import StorePorts

/// Why a function cannot be changed or invoked.
public enum FunctionFault: Error, Equatable, Sendable {
    /// There is no such function.
    case noSuchFunction
    /// The function has no policy for this qualifier.
    case noPolicy
    /// The policy has no statement with that id.
    case noSuchStatement
    /// The policy has a statement with that id already.
    case statementExists
    /// The policy would have so many bytes, which are too many.
    case policyTooLong(Int)
    /// The policy is not the one that the caller has seen.
    case otherRevision
    /// A statement would not be valid; the text says why.
    case invalid(String)
    /// The account has as many functions as it may have.
    case tooManyFunctions(limit: Int)
    /// The account may not store more now.
    case throttled(String)
    /// The store could not write.
    case store(StoreError)
}
