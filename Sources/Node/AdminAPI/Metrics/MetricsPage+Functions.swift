import Functions

extension MetricsPage {
    /// The workers of all functions. The API tells about each function.
    mutating func add(_ workers: WorkerSummary) {
        family("busbar_function_workers")
        sample("busbar_function_workers", [("state", "idle")], workers.idle)
        sample("busbar_function_workers", [("state", "running")], workers.running)
        single(
            "busbar_function_invocations_waiting",
            workers.waiting
        )
    }
}
