import AWSWire
import Authorization
import EventModel
import Pipes
import Router
import ServiceHosting
import ServiceKit

/// The service `pipes`: the API of EventBridge Pipes, version 2015-10-07 (spec: pipes §1, §2).
package final class PipeService: APIService {
    package static var registration: ServiceRegistration {
        ServiceRegistration(outline, install: { $0.installPipes() }, api: { PipeService($0.router) })
    }

    private static var outline: ServiceModel {
        ServiceModel(name: "pipes", protocols: [.restJSON], throttling: .pipeThrottled)
    }

    private static let definitionAudit: AuditRule = AuditRule(
        .change,
        """
        Name Description DesiredState Source Enrichment Target RoleArn KmsKeyIdentifier Tags \
        -SourceParameters -EnrichmentParameters -TargetParameters
        """
    )

    typealias Respond = (APIResult) -> Void

    let router: EventRouter
    let pipes: PipeCatalog

    private init(_ router: EventRouter) {
        self.router = router
        pipes = router.pipes
    }

    package var model: ServiceModel {
        var operations = tagOperations
        func add(
            _ name: String,
            _ method: String,
            _ suffix: String = "",
            audit: AuditRule = AuditRule(.change, "Name"),
            conditions: @escaping (APICall) throws(AWSError) -> ConditionValues = { _ in [] },
            run: @escaping (ResourceKey, APICall, @escaping Respond) throws(AWSError) -> Void
        ) {
            let rest = RESTBinding(method, "/v1/pipes/{Name}" + suffix)
            operations[name] = AuthorizedOperation(
                action: "pipes:\(name)",
                audit: audit,
                rest: rest,
                conditions: conditions,
                resource: named,
                run: run
            )
        }
        add(
            "CreatePipe",
            "POST",
            audit: Self.definitionAudit,
            conditions: { call throws(AWSError) in try Self.tags(call, "Tags").requestContext },
            run: create
        )
        add("UpdatePipe", "PUT", audit: Self.definitionAudit, run: update)
        add("DescribePipe", "GET", audit: AuditRule(.read), run: describe)
        add("DeletePipe", "DELETE", run: delete)
        add("StartPipe", "POST", "/start", run: start)
        add("StopPipe", "POST", "/stop", run: stop)
        let filters = ["NamePrefix", "DesiredState", "CurrentState", "SourcePrefix", "TargetPrefix", "NextToken"]
        operations["ListPipes"] = AuthorizedOperation(
            action: "pipes:ListPipes",
            audit: AuditRule(.read),
            rest: RESTBinding(
                "GET",
                "/v1/pipes",
                query: filters.map { WireMember($0) } + [WireMember("Limit", .literal)]
            ),
            resource: { [router] in router.resources.everything(of: $0.caller.account, in: $0.region) },
            run: list
        )
        return Self.outline.serving(operations, decider: router.decider)
    }

    private func named(_ call: APICall) throws(AWSError) -> Resolved<ResourceKey> {
        var input = ConstraintChecker(call.input)
        let name = input.string("Name", required: true, length: 1...64, pattern: .name) ?? ""
        try input.finish()
        return pipes.resolve(pipes.table.key(name, of: call.caller.account, region: call.region))
    }

    /// Checks an action that an operation needs besides its own.
    func authorize(_ call: APICall, _ action: String, on resource: PolicyResource, _ context: ConditionValues)
        throws(AWSError)
    {
        let request = AccessRequest(
            subject: call.caller.subject,
            action: action,
            resource: resource,
            context: context + call.conditionContext
        )
        if case .denied(let text) = router.decider.decide(request) { throw AWSError(.accessDenied, text) }
    }
}
