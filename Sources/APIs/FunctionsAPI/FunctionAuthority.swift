import AWSWire
import Authorization
import EventModel
import Functions
import Mappings
import Queues
import Router
import ServiceKit

/// Checks callers who put the stored role of a function to use without passing it.
///
/// As on AWS, they need no Allow for that. But a Deny holds: one of `iam:PassRole`, and one of what the role would do for them. Only a
/// caller who may pass the role is free of the latter, because it can already act as the role.
final class FunctionAuthority {
    static let principal: String = "lambda.amazonaws.com"
    static let passRole: DeclaredAction = DeclaredAction(
        "iam:PassRole",
        on: ["role"],
        keys: ["iam:PassedToService", "iam:AssociatedResourceArn", "iam:ResourceTag/"]
    )
    static let receive: DeclaredAction = DeclaredAction("sqs:ReceiveMessage", on: ["queue"])
    static let delete: DeclaredAction = DeclaredAction("sqs:DeleteMessage", on: ["queue"])
    static let invoke: DeclaredAction = DeclaredAction("lambda:InvokeFunction", on: ["function"])

    private typealias Feed = (queue: QueueKey, function: FunctionReference)

    private let router: EventRouter
    /// The mappings by function, because each poll of a worker needs them. A change of a mapping drops its account's entry.
    private var feeds: [AccountID: [FunctionAddress: [Feed]]] = [:]

    init(_ router: EventRouter) {
        self.router = router
        let table = router.mappings.table
        table.onChange = { [weak self, earlier = table.onChange] key in
            self?.feeds[key.account] = nil
            earlier(key)
        }
    }

    /// For a caller who creates or changes a mapping.
    func check(_ mapping: Mapping, _ access: CallAuthorizer) throws(AWSError) {
        guard let function = Self.function(of: mapping) else { return }
        let role = role(of: function)
        try refuse(passRefusal(role, to: function.function, access, needsAllow: false))
        guard !mayPass(role, to: function.function, access) else { return }
        for action in [Self.receive, Self.delete] {
            try access.require(action.name, on: resource(mapping.queue), needsAllow: false)
        }
        try access.require(Self.invoke.name, on: router.resources.function(function).resource, needsAllow: false)
    }

    /// For a caller who changes what runs with the role of a version.
    func checkChange(of version: FunctionReference, _ access: CallAuthorizer) throws(AWSError) {
        let function = version.function
        // A placeholder role gets no session, so only mappings use it.
        guard let role = role(of: version), router.decider.role(role) != nil || !feeds(of: function).isEmpty
        else { return }
        try refuse(passRefusal(role, to: function, access, needsAllow: false))
        if !mayPass(role, to: function, access) { try checkReader(of: function, access) }
    }

    /// For a caller who gets to see the events of a function, and so the messages of its queues.
    func checkReader(of function: FunctionAddress, _ access: CallAuthorizer) throws(AWSError) {
        for feed in feeds(of: function) {
            let refusal = access.refusal(of: Self.receive.name, on: resource(feed.queue), needsAllow: false)
            if refusal != nil, !mayPass(role(of: feed.function), to: function, access) { try refuse(refusal) }
        }
    }

    private func feeds(of function: FunctionAddress) -> [Feed] {
        if let known = feeds[function.account] { return known[function] ?? [] }
        let table = router.mappings.table
        var found: [FunctionAddress: [Feed]] = [:]
        for key in table.keys(of: function.account) {
            guard let mapping = table[key], let target = Self.function(of: mapping) else { continue }
            found[target.function, default: []].append((mapping.queue, target))
        }
        feeds[function.account] = found
        return found[function] ?? []
    }

    private static func function(of mapping: Mapping) -> FunctionReference? {
        ARN(mapping.function).flatMap { FunctionReference($0) }
    }

    private func role(of reference: FunctionReference) -> String? {
        router.catalog.state.version(reference)?.version.role
    }

    private func resource(_ queue: QueueKey) -> PolicyResource {
        let resource = Resolved(queue, in: router.queues).resource
        return router.context.isRemote(queue.account) ? resource.inRemoteCell : resource
    }

    private func mayPass(_ role: String?, to function: FunctionAddress, _ access: CallAuthorizer) -> Bool {
        role != nil && passRefusal(role, to: function, access, needsAllow: true) == nil
    }

    private func passRefusal(_ text: String?, to function: FunctionAddress, _ access: CallAuthorizer, needsAllow: Bool)
        -> String?
    {
        guard let text else { return nil }
        guard let role = router.resources.role(text, in: function.region) else { return "\(text) is not a role." }
        let conditions = [("iam:PassedToService", [Self.principal]), ("iam:AssociatedResourceArn", [function.arn])]
        return access.refusal(of: Self.passRole.name, on: role.resource, conditions: conditions, needsAllow: needsAllow)
    }

    private func refuse(_ text: String?) throws(AWSError) {
        if let text { throw AWSError(.functionAccessDenied, text) }
    }
}
