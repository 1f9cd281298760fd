extension Scenario {
    /// The members of one cell, which replicate a log.
    ///
    /// - Parameters:
    ///   - faults: the faults that will happen.
    ///   - disksLie: whether disks lose what was synchronised, so that the checker must find something.
    /// - Returns: the workload and the checker.
    public static func cell(faults: [FaultKind], disksLie: Bool = false) -> Scenario {
        let workload = CellWorkload(faults: faults)
        workload.disksLie = disksLie
        return Scenario(workload: workload, checkers: [workload.checker])
    }
}

extension SimulationOptions {
    /// The options for a cell of three members: many short faults, and calms in which broken connections are noticed.
    public static func cell(
        seed: UInt64,
        duration: Duration,
        faults: [FaultKind] = FaultKind.ofEveryWorkload
    ) -> SimulationOptions {
        var options = SimulationOptions(seed: seed, nodes: 3, duration: duration, faults: faults)
        // A member that has failed repeatedly waits up to 30 s before it starts.
        options.settling = .seconds(55)
        options.storm = .seconds(40)
        options.faultInterval = .seconds(4)
        options.longestFault = .seconds(15)
        return options
    }
}
