import EventModel
import MemoryPorts
import SansIO
import ServiceKit
import StorePorts
import Testing

@testable import HTTPTargets
@testable import RouterTestSupport

@Suite struct EndpointPauseTests {
    @Test(arguments: [EndpointScene.connection, EndpointScene.destination])
    func onlyAPausedRowIsKeptFromEarlierReleases(key: ResourceKey) {
        let scene = EndpointScene { _ in .response(HTTPResponse(status: 200)) }
        scene.connect()
        for isPaused in [true, false] {
            scene.endpoints.setPaused(isPaused, key) { _ in }
            scene.scene.shard.run()
            let format =
                key.kind == .connection
                ? scene.endpoints.connection(key)?.minimumLogFormat : scene.endpoints.destination(key)?.minimumLogFormat
            #expect(format == (isPaused ? StoreMark.formatWithLogs : 0))
        }
    }
}
