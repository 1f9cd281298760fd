import Authorization
import EventModel
import Router
import ServiceKit

/// The functions of a cell: their definitions, their code and their workers.
public struct FunctionCatalog {
    /// Hands invocations to the workers.
    public let workers: FunctionWorkers
    package let code: CodeStore
    /// Lets other services invoke the functions.
    package let port: any FunctionPort
    let router: EventRouter
    let queues: InvocationQueues
    var catalog: Catalog { router.catalog }
    var context: RouterContext { router.context }

    /// Adds functions to a router.
    package init(_ router: EventRouter, inspector: CodeInspector) {
        self.router = router
        let catalog = router.catalog
        workers = FunctionWorkers(
            clock: router.clock,
            settings: WorkerSettings(),
            catalog: catalog,
            roleID: { [decider = router.decider] in decider.role($0)?.id },
            isPaused: { catalog.state.paused.contains($0) }
        )
        router.decider.changeObservers.append { [weak workers] changed in
            workers?.endWaits { changed == nil || $0 == changed }
        }
        queues = InvocationQueues(router, workers: workers)
        code = CodeStore(router.context, inspector: inspector)
        port = LocalFunctions(router.context, workers: workers)
        catalog.register(FunctionRecord.self)
        catalog.register(VersionRecord.self)
        router.durableServices.add(code.manifests, code, FunctionData(router, workers))
        router.roleSources.append { catalog.state.functionRoles(of: $0) }
        router.registerPolicies { [unowned router] in Self.policies(in: router) }
        router.inboxes["lambda"] = FunctionInbox(resources: router.resources, queues: queues)
        router.register(RemoteFunctionTarget.self, backend: queues)
        router.register(FunctionTarget.self, backend: queues)
        // A copy of this value would keep the router alive.
        router.deadLetters.plans[.invocation] = { [unowned router, queues, code, port] letter, _ in
            FunctionCatalog(router, queues: queues, code: code, port: port).handover(of: letter)
        }
    }

    private init(_ router: EventRouter, queues: InvocationQueues, code: CodeStore, port: any FunctionPort) {
        self.router = router
        self.queues = queues
        workers = queues.workers
        self.code = code
        self.port = port
    }

    /// The policies of all functions and their qualifiers.
    private static func policies(in router: EventRouter) -> [StoredPolicy] {
        router.catalog.state.functions.flatMap { address, function in
            function.policies.values.map { text in
                StoredPolicy(of: address.arn, text: text) { edit, completion in
                    router.updatePolicy(of: address.account, completion) { state in
                        guard var function = state.functions[address] else { return [] }
                        function.policies = function.policies.mapValues(edit)
                        return [.function(address, function)]
                    }
                }
            }
        }
    }
}
