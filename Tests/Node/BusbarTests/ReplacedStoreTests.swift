import EmbeddedStore
import Foundation
import SansIO
import StorePorts
import TestSupport
import Testing

@testable import RootKeys
@testable import busbar

@Suite struct ReplacedStoreTests {
    private func store(at path: String, keyID: String) throws -> StandbyStore {
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
        var configuration = EmbeddedStoreConfiguration(directory: path)
        (configuration.minimumFreeBytes, configuration.journalSegmentBytes) = (0, 1 << 20)
        let store = try StandbyStore.open(configuration: configuration)
        // Each store has wrapped its key with another root key.
        let key = WrappedStoreKey(keyID: keyID, holder: "file", rootKey: path, ciphertext: path, time: "t")
        try store.overwrite([ConfigurationChange(key: WrappedStoreKey.row, value: key.encoded)])
        try store.persist()
        return store
    }

    @Test(arguments: ["own", "other"])
    func withoutTheRootKeyTheIDOfTheStoreKeyTellsTheSameStore(keyID: String) throws {
        let data = try TemporaryFolders.make("busbar-replaced").path + "/data"
        try store(at: data + ".former", keyID: keyID).close()
        let restored = try store(at: data, keyID: "own")
        defer { restored.close() }
        let found = try ReplacedStore(at: data + ".former", continuing: restored, reader: nil)
        #expect((found != nil) == (keyID == "own"))
    }
}
