import Authorization
import Router
import ServiceKit

extension EventRouter {
    /// Adds functions and their workers. Call it before the start.
    public func installFunctions() {
        catalog.register(FunctionRecord.self)
        catalog.register(VersionRecord.self)
        attach(FunctionWorkers(clock: clock) { [catalog] in catalog.state.paused.contains($0) })
        functions.catalog = catalog
        functions.roleID = { [decider] in decider.role($0)?.id }
        attach(CodeStore(context))
        durableServices.add(functionCode.manifests)
        durableServices.add(functionCode)
        durableServices.add(FunctionData(self))
        roleSources.append { [catalog] in catalog.state.functionRoles(of: $0) }
        registerPolicies { [unowned self] in functionPolicies }
        functionPort = LocalFunctions(context, workers: functions)
        inboxes["lambda"] = FunctionInbox(resources: resources, workers: functions)
        register(RemoteFunctionTarget.self, backend: context)
        register(FunctionTarget.self, backend: functions)
    }
}
