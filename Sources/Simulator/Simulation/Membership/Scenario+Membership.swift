import Membership

extension Scenario {
    /// Nodes that take part in membership and do nothing else.
    ///
    /// - Parameters:
    ///   - world: the world to fill.
    ///   - faults: the faults that will happen.
    ///   - edges: the number of additional edges.
    ///   - configuration: the settings of the protocol.
    ///   - adjust: changes each process before it starts; tests use it to add bugs.
    /// - Returns: the workload and the checker.
    public static func membership(
        in world: World,
        faults: [FaultKind],
        edges: Int = 0,
        configuration: MembershipConfiguration = .lan,
        adjust: @escaping (MembershipNode) -> Void = { _ in }
    ) -> Scenario {
        let workload = MembershipWorkload(configuration: configuration)
        workload.adjust = adjust
        workload.edges = edges
        let checker = MembershipChecker(world: world, workload: workload, faults: faults)
        return Scenario(workload: workload, checkers: [checker])
    }
}
