/// The faults that only one kind of workload supports.
public protocol WorkloadFaults: AnyObject {
    /// Starts a fault that only this kind of workload supports; the injector decides when it ends.
    func fail(_ kind: FaultKind, lasting duration: Duration, by injector: FaultInjector)
}

extension WorkloadFaults {
    /// Supports no such fault.
    public func fail(_ kind: FaultKind, lasting duration: Duration, by injector: FaultInjector) {}
}
