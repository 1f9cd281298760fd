import Accounting

extension MetricsPage {
    mutating func add(_ memory: MemoryLedger, brake: MemoryBrake?) {
        family("busbar_memory_reserved_bytes")
        for use in MemoryUse.allCases {
            sample("busbar_memory_reserved_bytes", [("use", use.name)], memory.bytes(for: use))
        }
        family("busbar_memory_reservable_bytes")
        for use in MemoryUse.allCases {
            sample("busbar_memory_reservable_bytes", [("use", use.name)], memory.limits[use])
        }
        single("busbar_memory_waiting", memory.waitingCount)
        guard let brake else { return }
        single("busbar_memory_limit_bytes", brake.limitBytes)
        single("busbar_memory_short", brake.isEngaged ? 1 : 0)
        single("busbar_memory_shortages_total", brake.engagements)
    }
}
