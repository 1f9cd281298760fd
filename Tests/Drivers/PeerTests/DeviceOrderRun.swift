@testable import Simulation

/// ``DeviceTraffic`` in a ``StormScene``.
struct DeviceOrderRun {
    let storm: StormScene
    let traffic: DeviceTraffic

    init(seed: UInt64) {
        storm = StormScene(seed: seed)
        traffic = DeviceTraffic(in: storm.scene.world, locate: storm.locate)
    }

    /// Returns the calls that failed while the rules were created.
    func run(_ route: DeviceTraffic.Route, seconds: Int) -> [String] {
        defer { storm.scene.world.end() }
        let failures = traffic.configure(route)
        storm.run(seconds: seconds, begin: { traffic.begin(devices: 4) }, end: traffic.stopProducing)
        traffic.finish()
        return failures
    }
}
