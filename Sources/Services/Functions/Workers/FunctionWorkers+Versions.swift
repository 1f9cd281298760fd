import Router

/// What the workers of deployed functions run.
extension FunctionWorkers {
    /// Identifies everything that a program is started with. A role that was created anew needs a new session.
    package func launchID(_ name: String, _ version: FunctionVersion) -> String {
        "\(name)/\(version.revision)/\(roleID(version.role) ?? "")"
    }

    /// Nil if the function has no code, or the version was deleted while the invocation waited.
    package func version(of invocation: Invocation) -> (name: String, version: FunctionVersion)? {
        var reference = invocation.function
        reference.qualifier = invocation.version ?? reference.qualifier
        return catalog.state.version(reference, requestID: invocation.requestID)
    }

    func concurrency(of function: FunctionAddress) -> Int {
        catalog.state.functions[function]?.deployment?.concurrency ?? .max
    }

    func timeLimit(of invocation: Invocation, at worker: WorkerRequest) -> Duration {
        guard worker.runsDeployment, let (name, version) = version(of: invocation) else { return worker.timeout }
        return version.timeout + (worker.ready == launchID(name, version) ? .zero : worker.timeout)
    }
}
