import EventModel
import Router
import SansIO

/// Changes of deployed functions.
extension FunctionCatalog {
    package typealias DeploymentChange<Value> = (inout DeploymentEdit) throws(DeploymentFault) -> Value

    /// Deploys a function. One that exists without code keeps its policies and its waiting events.
    package func createFunction<Value>(
        _ address: FunctionAddress,
        settings: JSONObject,
        code: FunctionCode,
        change: @escaping DeploymentChange<Value>,
        completion: @escaping (Result<Value, DeploymentFault>) -> Void
    ) {
        let revision = EventID.make(using: &context.generator)
        let latest = FunctionVersion(code: code, settings: settings, revision: revision, modified: context.clock.wall)
        edit(address, change, completion) { state throws(DeploymentFault) in
            try state.requireRoom(toDeploy: address)
            return Deployment(latest: latest)
        }
    }

    package func changeDeployment<Value>(
        of address: FunctionAddress,
        usesReserve: Bool = false,
        change: @escaping DeploymentChange<Value>,
        completion: @escaping (Result<Value, DeploymentFault>) -> Void
    ) {
        edit(address, usesReserve: usesReserve, change, completion) { state throws(DeploymentFault) in
            try state.deployment(of: address)
        }
    }

    /// Deletes a function with its code and policies. Events that wait for it go on waiting, and a worker with a command creates
    /// the function anew.
    public func deleteFunction(
        _ address: FunctionAddress,
        completion: @escaping (Result<Void, FunctionFault>) -> Void
    ) {
        let retire = { [self] (result: Result<Void, FunctionFault>) in
            noteChange(of: address)
            completion(result)
        }
        catalog.changeFunctions(of: address.account, retire) { state throws(FunctionFault) in
            guard state.functions[address] != nil else { throw .noSuchFunction }
            return (state.removal(of: address), ())
        }
    }

    private func edit<Value>(
        _ address: FunctionAddress,
        usesReserve: Bool = false,
        _ change: @escaping DeploymentChange<Value>,
        _ completion: @escaping (Result<Value, DeploymentFault>) -> Void,
        base: @escaping (CatalogState) throws(DeploymentFault) -> Deployment
    ) {
        let (now, revision) = (context.clock.wall, EventID.make(using: &context.generator))
        let finish = { [self] (outcome: Result<Result<Value, DeploymentFault>, FunctionFault>) in
            let result = outcome.mapError(DeploymentFault.function).flatMap { $0 }
            if case .success = result { noteChange(of: address) }
            completion(result)
        }
        catalog.changeFunctions(of: address.account, usesReserve: usesReserve, finish) { state throws(FunctionFault) in
            do throws(DeploymentFault) {
                var edit = DeploymentEdit(try base(state), at: address, in: state, now: now, revision: revision)
                let value = try change(&edit)
                return (edit.deltas(from: state), .success(value))
            } catch {
                return ([], .failure(error))
            }
        }
    }

    private func noteChange(of address: FunctionAddress) {
        router.targets.retireUnused()
        code.collect(address)
        workers.noteChange(of: address)
    }
}

extension CatalogState {
    package func deployment(of address: FunctionAddress) throws(DeploymentFault) -> Deployment {
        guard let function = functions[address] else { throw .function(.noSuchFunction) }
        guard let deployment = function.deployment else { throw .notDeployed }
        return deployment
    }

    /// Refuses if the function is deployed already, or would exceed the account's limit.
    package func requireRoom(toDeploy address: FunctionAddress) throws(DeploymentFault) {
        guard functions[address]?.deployment == nil else { throw .conflict("Function already exist: \(address.name)") }
        let limit = FunctionCatalog.functionsPerAccount
        guard functions[address] != nil || functions.keys.count(where: { $0.account == address.account }) < limit else {
            throw .function(.tooManyFunctions(limit: limit))
        }
    }
}
