import Authorization
import EventModel
import SansIO
import ServiceKit

/// The principal that makes an API call: the one that its signature proves, or the role that a schedule uses.
public struct Caller: Sendable, Equatable {
    /// The account that the principal belongs to.
    public var account: AccountID
    /// The principal's ARN as denial texts and GetCallerIdentity print it.
    public var arn: String
    /// The unique id that GetCallerIdentity shows.
    public var userID: String
    /// Who calls, for the policies.
    public var subject: AccessRequest.Subject
    /// The ARN of the schedule group for which a role calls; nil for signed calls.
    package var source: String?
    /// Whether that schedule, or a pipe, sends data that is under a tenant's key.
    package var sendsKeyedData: Bool = false
    /// Whether Busbar itself calls in the name of the account's root.
    package var isOwnWork: Bool = false

    /// Creates a principal of an account that acts as itself.
    public init(account: AccountID, arn: String, userID: String) {
        self.account = account
        self.arn = arn
        self.userID = userID
        subject = .principal(arn: arn, account: account)
    }

    /// A user of an account.
    public static func user(_ arn: String, name: String, of account: AccountID) -> Caller {
        Caller(account: account, arn: arn, userID: name)
    }

    /// The root user of an account.
    public static func root(of account: AccountID) -> Caller {
        Caller(account: account, arn: "arn:aws:iam::\(account):root", userID: account.description)
    }

    /// Busbar itself, which applies a template to an account or sends its letters for an operator.
    package static func ownWork(for account: AccountID) -> Caller {
        var caller: Caller = .root(of: account)
        caller.isOwnWork = true
        return caller
    }

    /// The caller under the name that it has in a region: an ARN names the region's partition.
    package func named(in region: String) -> Caller {
        let partition = ARN.partition(of: region)
        if partition != "aws", case .session(_, let session) = subject { return Caller(session, partition: partition) }
        guard partition != "aws", case .principal = subject, var name = ARN(arn) else { return self }
        name.partition = partition
        var caller: Caller = Caller(account: account, arn: name.description, userID: userID)
        caller.isOwnWork = isOwnWork
        return caller
    }

    /// A session of a role.
    package static func session(_ name: String, of role: String, _ account: AccountID, for source: String) -> Caller {
        let roleName = role.split(separator: "/").last ?? ""
        let arn = "arn:\(ARN(role)?.partition ?? "aws"):sts::\(account):assumed-role/\(roleName)/\(name)"
        var caller = Caller(account: account, arn: arn, userID: "\(roleName):\(name)")
        caller.subject = .role(arn: role, session: name, account: account)
        caller.source = source
        return caller
    }
}

/// One authenticated call of an operation. It is a class, because the pipeline and its continuations pass it on many times.
public final class APICall {
    /// The principal that calls.
    public let caller: Caller
    /// The region of the signature's credential scope, in which the operation acts (spec: control §2.9).
    public let region: String
    /// The request's id, as the response header shows it.
    public let requestID: String
    /// The time of the request.
    public let now: Timestamp
    /// The fields of the request. No object repeats a name, so policies, handler and audit log read the same values.
    public let input: JSONObject
    /// `scheme://host[:port]` by which the client reached the server.
    public let endpoint: String
    /// The client's address.
    public let sourceAddress: String
    /// Whether the connection is protected by TLS.
    public let isSecure: Bool
    /// The client's `User-Agent`, or empty.
    public let userAgent: String
    /// The client's `Referer`, or empty.
    public let referer: String
    /// The trace that the client has sent as `X-Amzn-Trace-Id` or `traceparent`, in the form of X-Ray; empty without one.
    public let traceHeader: String
    /// For a call that brings CloudEvents: the attributes of each entry that PutEvents has no field for, as JSON.
    package var cloudAttributes: [[UInt8]] = []
    /// What the attempts of the call have in common, for the operations that take effect once.
    package var token: CallToken?
    /// Whether PutEvents refuses the events that it would accept and discard, because the caller deletes its only copy afterwards.
    package var refusesDiscard: Bool = false
    /// Shared by all decisions, compilations and continuations of the call. The pipeline replaces it when it repeats its checks.
    package internal(set) var work: WorkBudget
    package internal(set) var output: CallOutput = CallOutput()
    /// Tells a gate that the client of a waiting call has gone; nil for a call that the node makes or that has no gate.
    var client: (any HTTPReply)?
    /// The long-term access key that has signed the call; nil for any other call.
    var accessKey: UsedAccessKey?
    /// Set for a call that has been routed to the cell of its resource.
    package var crossing: Crossing?
    /// Whether the pipeline has handed the call over to be routed. It then needs no place at the gate.
    var hasLeftPipeline: Bool = false
    /// Runs an action once if the client disconnects before the call is answered. After that, the operation does not answer.
    public let onCancel: (@escaping () -> Void) -> Void
    /// Runs an action once if the client ends its side of the connection before the call is answered
    /// (``HTTPReply/onClientEnd``).
    public package(set) var onClientEnd: (@escaping () -> Void) -> Void

    /// Creates a call.
    public init(
        caller: Caller,
        region: String,
        requestID: String,
        now: Timestamp,
        input: JSONObject,
        endpoint: String,
        work: WorkBudget,
        sourceAddress: String = "",
        isSecure: Bool = false,
        userAgent: String = "",
        referer: String = "",
        traceHeader: String = "",
        onCancel: @escaping (@escaping () -> Void) -> Void = { _ in },
        onClientEnd: @escaping (@escaping () -> Void) -> Void = { _ in }
    ) {
        self.caller = caller
        self.region = region
        self.requestID = requestID
        self.now = now
        self.input = JSONValue.object(input).withoutRepeatedNames?.object ?? input
        self.endpoint = endpoint
        self.work = work
        self.sourceAddress = sourceAddress
        self.isSecure = isSecure
        self.userAgent = userAgent
        self.referer = referer
        self.traceHeader = traceHeader
        self.onCancel = onCancel
        self.onClientEnd = onClientEnd
    }

    /// The same call with other fields.
    package func with(input: JSONObject) -> APICall {
        let call = APICall(
            caller: caller,
            region: region,
            requestID: requestID,
            now: now,
            input: input,
            endpoint: endpoint,
            work: work,
            sourceAddress: sourceAddress,
            isSecure: isSecure,
            userAgent: userAgent,
            referer: referer,
            traceHeader: traceHeader,
            onCancel: onCancel,
            onClientEnd: onClientEnd
        )
        (call.cloudAttributes, call.token, call.output) = (cloudAttributes, token, output)
        call.refusesDiscard = refusesDiscard
        call.crossing = crossing
        call.accessKey = accessKey
        return call
    }

    /// The same call for the pipeline of this cell, which does not route it again.
    package func routedHere(note: JSONObject?) -> APICall {
        let call: APICall = with(input: input)
        call.client = client
        call.crossing = Crossing(note: note, callerPolicies: nil)
        return call
    }
}

extension HTTPRequest {
    /// The trace of a call as a header of X-Ray, or empty (spec: patterns §1.10).
    ///
    /// It compares lengths first, because every call with events comes here.
    package var traceHeader: String {
        var (trace, other) = ("", "")
        for field in headers {
            switch field.name.utf8.count {
            case 15 where field.name == "x-amzn-trace-id":
                guard field.value.utf8.count <= 500 else { continue }
                if TraceContext(header: field.value) != nil { return field.value }
                other = field.value
            case 11 where field.name == "traceparent": trace = TraceContext(traceparent: field.value)?.header ?? ""
            default: break
            }
        }
        return trace.isEmpty ? other : trace
    }
}

/// The answer of an operation: the members of its output, nil when it has no output, or an error.
public typealias APIResult = Result<JSONObject?, AWSError>

/// Runs a call of an operation and answers exactly once, now or later on the same shard.
public typealias APIOperation = (APICall, @escaping (APIResult) -> Void) -> Void
