import Backups
import MemoryNode
import MemoryPorts
import SansIO
import ServiceKit
import StorePorts

/// A backup, as a kit opens it.
struct RecoverySource {
    enum Place {
        case bucket(any Bucket)
        /// The place of the store's image, and the time of the backup.
        case directory([UInt8], Timestamp)
    }

    /// A state of the store.
    struct Copy {
        let place: [UInt8]
        let chain: RecoveryChain
    }

    let place: Place
    let kit: Kit
    /// Those of the escrow, or else the kit's own.
    let files: NodeFiles
    /// The certificate of the kit's recovery credential.
    let credential: String?
    private let installation: Installation

    init(_ place: Place, kit: Kit, in installation: Installation) throws {
        self.place = place
        self.kit = kit
        self.installation = installation
        let open: ([UInt8]) throws -> Escrow.Opened? = {
            try Escrow.open($0, with: kit.secret, tools: installation.tools)
        }
        let escrow: Escrow.Opened? =
            switch place {
            case .bucket(let bucket): try Repository.escrow(in: bucket, open: open)
            case .directory(let image, _):
                try MemoryStore.offline(installation.images[image]).value(at: Escrow.row).flatMap(open)
            }
        files = escrow.map { installation.escrows[$0.content] } ?? kit.files
        credential = escrow?.credential
    }

    var bucket: (any Bucket)? { if case .bucket(let bucket) = place { bucket } else { nil } }

    func open(_ bucket: any Bucket) throws -> OpenedRepository {
        let tools: BackupTools = installation.tools
        return try Repository.open(bucket, tools: tools, kit: kit.secret.key(for: tools.sealer)) { wrapped in
            guard let plain = tools.cipher.unwrap(wrapped, rootKeys: files.rootKeys) else {
                throw JoinFailure("no root key opens it")
            }
            return plain
        }
    }

    /// Reads a checkpoint of the bucket, and its changes.
    func read(until: Timestamp?, stopsAtBranch: Bool = true) throws -> Copy {
        guard let bucket else { preconditionFailure("a directory has one state") }
        let download: MemoryCheckpoint = MemoryCheckpoint()
        let chain: RecoveryChain = try open(bucket).repository.restore(
            until: until,
            stopsAtBranch: stopsAtBranch,
            into: download
        )
        var place: [UInt8] = download.files[Upload.checkpointFile] ?? []
        while let changes = try chain.next() { place = changes.last?.bytes ?? place }
        try chain.confirmEnd()
        return Copy(place: place, chain: chain)
    }
}
