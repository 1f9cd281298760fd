import ServiceKit
import StorePorts

extension StoredTable {
    package static let ofEncryption: [StoredTable] = [
        StoredTable(DataKeyRecord.self),
        StoredTable(EncryptedStore.stateKey, .goesBack),
        StoredTable(PurgeRequest.key, .goesBack),
    ]
}
