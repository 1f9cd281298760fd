import Backups
import EventModel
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
    let hasEscrow: Bool
    let medium: BackupMedium
    /// What the node of a rehearsal must have.
    var expected: Ledger.Contents?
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
        hasEscrow = escrow != nil
        switch place {
        case .bucket(let bucket):
            medium = .bucket(try Self.open(bucket, kit: kit, files: files, in: installation).repository)
        case .directory(let image, let time): medium = .directory(time: time, digest: Hexadecimal.text(image))
        }
    }

    var bucket: (any Bucket)? { if case .bucket(let bucket) = place { bucket } else { nil } }

    func open(_ bucket: any Bucket) throws -> OpenedRepository {
        try Self.open(bucket, kit: kit, files: files, in: installation)
    }

    private static func open(_ bucket: any Bucket, kit: Kit, files: NodeFiles, in installation: Installation) throws
        -> OpenedRepository
    {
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

extension RecoverySource: RecoveryBackup {
    var name: String { "the backup of \(cell)" }
    var cell: String { files.identity.cell }
    var kitTime: String { CivilTime(Timestamp(milliseconds: kit.secret.recipient.written)).iso8601 }

    var peerCertificate: Certificate {
        get throws {
            try installation.certificates.certificates(in: files.credentials.peers.chain, name: "the chain")[0]
        }
    }

    func subject(now: Timestamp) throws -> Recovery.Subject {
        Recovery.Subject(
            cell: cell,
            node: files.identity.node,
            issuer: files.isIssuing ? .own : files.role == .edge ? .edgeAuthority : .nodeAuthority,
            hasCredential: true,
            isRegistered: credential != nil,
            isCertificateExpired: try peerCertificate.notAfter <= now
        )
    }

    func formerCertificate() throws -> Certificate? { try peerCertificate }

    func membership() -> GroupMembership {
        GroupMembership(record: files.group, listed: files.listedCells, isIssuing: files.isIssuing)
    }

    /// The files of the model have no list of the node CA, so a recovery must find retired cells in the store.
    func retiredCells(among names: [String]) -> [String] { [] }

    func accountHistory(until time: Timestamp) throws -> AccountHistory {
        let rules: RestoreRules = RestoredCopy.rules
        let latest: MemoryStore = .offline(installation.images[try read(until: nil, stopsAtBranch: false).place])
        let earlier: MemoryStore = .offline(installation.images[try read(until: time).place])
        return try rules.history(from: earlier, to: rules.latestState(of: latest))
    }
}
