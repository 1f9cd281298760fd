import Authorization
import Delivery
import EventModel

/// The functions of this cell, for services that invoke them and wait for the result. The caller checks the policies.
package protocol FunctionPort: AnyObject {
    /// Resolves a name, a partial ARN or an ARN, each with an optional qualifier; nil if the text is malformed.
    func function(named text: String, region: String, account: AccountID) -> FunctionFacts?

    /// Why nothing runs the function with this ARN now; nil if something does.
    func whyUnserved(_ arn: String) -> String?

    /// How many invocations of the function with this ARN can run at a time.
    func workerCount(_ arn: String) -> Int

    /// Runs a function once, and completes exactly once, on a later turn. `requestID` is a UUID that no other payload has.
    /// An invocation that waits for a worker is throttled unless its clearance holds afterwards.
    func invoke(
        _ arn: String,
        requestID: String,
        payload: [UInt8],
        traceHeader: String,
        isUnderKey: Bool,
        under clearance: @autoclosure () -> Clearance,
        completion: @escaping (FunctionResult) -> Void
    )

    /// Adds an observer, which gets the unqualified ARN of a function that has changed, or that is served again.
    func observe(_ observer: @escaping (_ arn: String) -> Void)
}

/// A function, a version or an alias as it is during one turn of the shard.
package struct FunctionFacts {
    /// Its ARN includes the qualifier.
    package var resource: PolicyResource
    package var unqualifiedARN: String
    package var exists: Bool
    /// The execution role; nil for a function that exists only through its workers or a URL.
    package var role: String?
    /// Nil if the function has no code and no worker has stated a timeout.
    package var timeout: Duration?

    package init(resource: PolicyResource, unqualifiedARN: String, exists: Bool) {
        (self.resource, self.unqualifiedARN, self.exists) = (resource, unqualifiedARN, exists)
    }
}

/// The result of a synchronous invocation.
package enum FunctionResult: Equatable, Sendable {
    /// The function's response.
    case succeeded([UInt8])
    /// The function threw an error or timed out, or its worker vanished.
    case failed(QuotingText)
    /// The function did not run, because it has no worker or does not exist. Observers learn when that changes.
    case unserved(String)
    /// The function did not run, because its workers are busy or its account is moving.
    case throttled(String)
}
