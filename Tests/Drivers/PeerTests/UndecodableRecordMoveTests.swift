import Encryption
import EventModel
import MemoryPorts
import Router
import ServiceKit
import Simulation
import StorePorts
import Testing

@Suite struct UndecodableRecordMoveTests {
    @Test func anAccountDoesNotLeaveARecordBehind() throws {
        let scene = AccountMoveScene()
        let key = "rule/us-east-1/\(scene.a)/default/broken"
        scene.peers.cell(0).router.encryption.configure([ConfigurationChange(key: key, value: Array("{".utf8))]) { _ in
        }
        scene.peers.run(.seconds(1))
        scene.peers.crash(0)
        scene.peers.restart(0)
        scene.peers.run(.seconds(1))
        #expect(throws: MoveFault.undecodable(key)) { try scene.begin() }
        scene.peers.run(.seconds(60))
        #expect(scene.hosts == [0])
    }
}
