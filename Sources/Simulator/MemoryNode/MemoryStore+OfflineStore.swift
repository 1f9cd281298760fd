import MemoryPorts
import ServiceKit

extension MemoryStore: OfflineStore {}
