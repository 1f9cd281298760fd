import Accounting

extension RouterContext {
    /// Makes the brake on measured memory, which logs when it engages and releases.
    func makeBrake(_ gauge: any MemoryGauge) -> MemoryBrake {
        MemoryBrake(ledger.memory, gauge: gauge, clock: clock) { [weak self] brake in
            let fields = ["usedMegabytes": "\(brake.usedBytes >> 20)", "limitMegabytes": "\(brake.limitBytes >> 20)"]
            let text =
                brake.isEngaged
                ? "the node is short of memory, and refuses new work" : "the node has enough memory again"
            let level: ServiceNotice.Level = brake.isEngaged ? .warning : .notice
            self?.notice(.service(ServiceNotice(kind: text, level, text, fields: fields)))
        }
    }
}
