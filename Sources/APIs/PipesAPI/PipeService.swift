import AWSWire
import Authorization
import EventModel
import Pipes
import Router
import ServiceHosting
import ServiceKit

/// The service `pipes`: the API of EventBridge Pipes, version 2015-10-07 (spec: pipes §1, §2).
package final class PipeService: APIService {
    package static var outline: ServiceModel {
        ServiceModel(name: "pipes", protocols: [.restJSON()], throttling: .pipeThrottled)
    }

    let router: EventRouter
    let pipes: PipeCatalog

    package init(_ router: EventRouter, pipes: PipeCatalog) {
        self.router = router
        self.pipes = pipes
    }

    package var model: ServiceModel {
        let operations = [create, update, start, stop, delete, describe, list]
        return Self.outline.serving(operations + tagOperations, decider: router.decider)
    }

    /// Declares an operation on the pipe in `Name`.
    func onPipe<Fields>(
        _ operation: String,
        _ method: String,
        _ suffix: String = "",
        audit: AuditRule = .change("Name"),
        decode: @escaping (inout ConstraintChecker) -> Fields = { (_: inout ConstraintChecker) in () }
    ) -> AWSOperation<ResourceKey, Fields> {
        let named = Resolver<ResourceKey>(["pipe"], field: "Name", length: 1...64, pattern: .name) {
            [pipes] name, call in
            pipes.resolve(pipes.table.key(name, of: call.caller.account, region: call.region))
        }
        let rest = RESTBinding(method, "/v1/pipes/{Name}" + suffix)
        return AWSOperation(operation, on: named, audit: audit, rest: rest, decode: decode)
    }

    func existing(_ key: ResourceKey) throws(AWSError) -> Pipe {
        guard let pipe = pipes.table[key] else { throw .missingPipe(key) }
        return pipe
    }
}
