import Accounting
import Delivery
import EmbeddedStore
import PeerProtocol
import Router
import SansIO
import Transport

/// Fits the defaults into the memory of the node. What the file sets keeps its value.
extension NodeConfiguration {
    static let machineMemory: MemoryPlan = MemoryPlan(totalBytes: ControlGroups.memoryBytes())

    /// Fits the store and the listeners. Call it once, after the file was read.
    package mutating func fitIntoMemory() {
        store.residentBytes = memory.scaled(store.residentBytes)
        http = fitted(http, setIn: ["limits", "limits.http"])
        guard let limits = cluster.map({ fitted($0.peers.limits, setIn: ["peers.limits"]) }) else { return }
        cluster?.peers.limits = limits
    }

    package func fit(_ router: inout RouterSettings) {
        router.memory = memory.limits(accountResources: catalogMegabytes.map { $0 << 20 })
        router.appendingBytes = memory.scaled(router.appendingBytes, atLeast: 8 << 20)
        router.callMemoryBytes = memory.scaled(router.callMemoryBytes, atLeast: 4 << 20)
        router.delivery.pendingBytes = memory.scaled(router.delivery.pendingBytes, atLeast: 8 << 20)
        router.delivery.drainingBytes = UInt64(memory.scaled(Int(router.delivery.drainingBytes), atLeast: 8 << 20))
        guard var peers = router.peers else { return }
        peers.appendingBytesPerCell = memory.scaled(peers.appendingBytesPerCell, atLeast: 4 << 20)
        peers.window.bytes = memory.scaled(peers.window.bytes)
        router.peers = peers
    }

    private func fitted(_ given: HTTPServerConfiguration, setIn sections: [String]) -> HTTPServerConfiguration {
        var limits = given
        func fit(_ key: String, _ place: WritableKeyPath<HTTPServerConfiguration, Int>, to value: Int) {
            guard !sections.contains(where: { settings.values["\($0).\(key)"] != nil }) else { return }
            limits[keyPath: place] = min(given[keyPath: place], value)
        }
        let client = memory.scaled(given.maximumClientBufferedBytes, atLeast: 2 * given.maximumBodyBytes)
        fit("maximumClientBufferedBytes", \.maximumClientBufferedBytes, to: client)
        let total = memory.scaled(given.maximumLoopBufferedBytes, atLeast: 2 * limits.maximumClientBufferedBytes)
        fit("maximumLoopBufferedBytes", \.maximumLoopBufferedBytes, to: total)
        fit("maximumConnections", \.maximumConnections, to: memory.totalBytes >> 17)
        // An upload exists as text, as a zip and in pieces for the store.
        fit("maximumUploadBytes", \.maximumUploadBytes, to: memory.totalBytes / 12)
        let upload = limits.maximumUploadBytes + (1 << 20)
        limits.uploadBufferBytes = memory.scaled(given.uploadBufferBytes, atLeast: upload)
        limits.minimumUnreadBytes = memory.scaled(given.minimumUnreadBytes, atLeast: 32 << 20)
        return limits
    }
}
