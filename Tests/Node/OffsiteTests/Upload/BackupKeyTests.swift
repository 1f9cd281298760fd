import RootKeys
import SansIO
import StorePorts
import Synchronization
import TLS
import Testing

@testable import Backups
@testable import Offsite

@Suite struct BackupKeyTests {
    private let old: RecipientKey
    private let new: RecipientKey

    init() throws {
        old = try #require(PublicKeySealer.system.key(secret: Array(1...32)))
        new = try #require(PublicKeySealer.system.key(secret: Array(2...33)))
    }

    private func running(isInCell: Bool = false, rootKey: String = "first") throws -> UploadScene {
        let scene = try UploadScene(isInCell: isInCell)
        scene.shared.key.withLock { $0 = UploadScene.wrapped(by: rootKey) }
        try scene.edit { $0.add(recipient: old.publicKey, completion: $1) }
        try scene.write()
        scene.settle()
        return scene
    }

    private func replace(in scene: UploadScene) throws {
        try scene.edit { $0.replace(recipientsBy: new.publicKey, now: scene.now, completion: $1) }
    }

    private func rotate(_ scene: UploadScene, to rootKey: String) {
        scene.shared.key.withLock { $0 = UploadScene.wrapped(by: rootKey) }
        scene.settle()
    }

    private func expectWhole(_ opened: OpenedRepository, sourceLocation: SourceLocation = #_sourceLocation) throws {
        let report = try opened.repository.verify()
        #expect(report.damage == [] && report.checkpoints > 0, sourceLocation: sourceLocation)
        #expect(opened.key == UploadScene.key, sourceLocation: sourceLocation)
    }

    /// RFC 7748, section 6.1.
    @Test func theKeyAgreementIsX25519() throws {
        func bytes(_ text: String) -> [UInt8] {
            let digits = text.compactMap(\.hexDigitValue).map { UInt8($0) }
            return stride(from: 0, to: digits.count, by: 2).map { digits[$0] << 4 | digits[$0 + 1] }
        }
        let secret = bytes("77076d0a7318a57d3c16c17251b26645df4c2f87ebc0992ab177fba51db92c2a")
        let other = bytes("de9edb7d7b7dc1b4d35b61c2ece435373f8343c85b78674dadfc7e146f882b4f")
        let agreement = OpenSSLKeyAgreement()
        #expect(
            agreement.publicKey(of: secret) == bytes("8520f0098930a754748b7ddcb43ef75a0dbf3a0d26381af4eba4a98eaa9b4e6a")
        )
        #expect(
            agreement.sharedSecret(of: secret, with: other)
                == bytes("4a5d9d5ba4ce2de1728e3bf480350f25e07e21c947d19e3376f09b3c1e161742")
        )
        #expect(agreement.sharedSecret(of: secret, with: [UInt8](repeating: 0, count: 32)) == nil)
        #expect(agreement.publicKey(of: [1]) == nil && agreement.sharedSecret(of: secret, with: []) == nil)
    }

    @Test func aSealedMessageOpensOnlyWholeForItsKeyAndPurpose() throws {
        let sealer = PublicKeySealer.system
        let sealed = try #require(sealer.seal([1, 2, 3], to: old.publicKey, purpose: "a"))
        #expect(sealer.open(sealed, with: old, purpose: "a") == [1, 2, 3])
        #expect(
            sealer.open(sealed, with: new, purpose: "a") == nil && sealer.open(sealed, with: old, purpose: "b") == nil
        )
        for position in sealed.indices {
            var altered = sealed
            altered[position] ^= 0x80
            #expect(sealer.open(altered, with: old, purpose: "a") == nil)
            #expect(sealer.open(Array(sealed[..<position]), with: old, purpose: "a") == nil)
        }
    }

    @Test func aKitOutlastsTheRotationOfARootKeyInAFile() throws {
        let scene = try running()
        rotate(scene, to: "second")
        let opened = try scene.open(kit: old)
        try expectWhole(opened)
        #expect(opened.wrappedKey == nil && scene.uploader.hasStoredKeys)
        #expect(try scene.open(kit: old, rootKey: "second").wrappedKey?.rootKey == "second")
        #expect(throws: RootKeyFailure("needs second")) { try scene.open(kit: new) }
    }

    @Test(arguments: [false, true]) func aReplacedKitReadsNothingLater(isInCell: Bool) throws {
        let scene = try running(isInCell: isInCell)
        let before = Set(scene.bucket.objects.keys)
        try replace(in: scene)
        let keys = scene.keyring.keys
        try replace(in: scene)
        #expect(scene.keyring.keys == keys && !scene.uploader.hasStoredKeys)
        // The next leader uploads the change that has the new secret.
        if isInCell { try scene.restart() }
        try scene.write()
        scene.settle()
        scene.pass(.seconds(86_400))
        scene.settle()
        try scene.expectCurrent()
        let later = scene.bucket.objects.filter { !before.contains($0.key) && $0.key.hasPrefix("0000") }
        #expect(
            ["files", "changes", "checkpoints"].allSatisfy { folder in later.keys.contains { $0.contains(folder) } }
        )
        for (name, object) in later {
            #expect(throws: RepositoryDamage(name, .unknownKey)) { try scene.repository.sealer.open(object, as: name) }
        }
        let repository = try scene.open(kit: new).repository
        let pieces = try repository.checkpoints(of: .first).map { Set(try repository.manifest($0).pieces.map(\.hash)) }
        #expect(pieces.count == 2 && pieces[0].isDisjoint(with: pieces[1]) && scene.bucket.overwritten == [])
        try expectWhole(try scene.open(kit: new))
        #expect(throws: RepositoryFailure.self) { try scene.open(kit: old, rootKey: "first") }
        rotate(scene, to: "second")
        #expect(throws: RepositoryFailure.self) { try scene.open(rootKey: "second") }
        try scene.edit { $0.admitRootKey(completion: $1) }
        rotate(scene, to: "third")
        try expectWhole(try scene.open(rootKey: "third"))
        #expect(throws: RepositoryFailure.self) { try scene.open(kit: old, rootKey: "first") }
    }

    @Test func nothingIsUploadedWhileTheNewSecretIsBeingWritten() throws {
        let scene = try running()
        try scene.write()
        scene.pass(.seconds(2))
        let objects = scene.bucket.objects
        scene.keyring.shared.content.withLock { $0.keys = nil }
        scene.settle()
        #expect(scene.bucket.objects == objects && scene.status.failures == [:])
        try replace(in: scene)
        scene.uploader.stepChanges()
        let puts = scene.bucket.calls.compactMap { if case .put(let name) = $0 { name } else { nil } }.suffix(2)
        #expect(puts.map { $0.hasPrefix("readers/") } == [true, false], "the envelope precedes what it opens")
    }

    @Test func aRootKeyInVaultStaysRequired() throws {
        let scene = try running()
        rotate(scene, to: "vault")
        #expect(throws: RootKeyFailure.self) { try scene.open(kit: old) }
        try expectWhole(try scene.open(rootKey: "vault"))
        try replace(in: scene)
        try scene.edit { $0.admitRootKey(completion: $1) }
        scene.settle()
        try expectWhole(try scene.open(kit: new, rootKey: "vault"))
        #expect(throws: RootKeyFailure.self) { try scene.open(kit: new) }
        #expect(throws: RepositoryFailure.self) { try scene.open(kit: old, rootKey: "vault") }
    }

    @Test func aStoreFromBeforeTheReplacementWritesNothing() throws {
        let scene = try running()
        try replace(in: scene)
        scene.settle()
        let objects = scene.bucket.objects
        let earlier = try UploadScene(bucket: scene.bucket)
        try earlier.write()
        earlier.settle()
        #expect(
            earlier.status.failures[.checkpoint]?.contains("kit replace") == true && scene.bucket.objects == objects
        )
    }

    @Test func theNewestEscrowIsReadWithoutAKey() throws {
        let scene = try running()
        let newest = { try Repository.escrow(in: ReadOnlyBucket(scene.bucket)) { $0 } }
        #expect(try newest() == nil)
        for content in [1, 2, 3, 4, 1, 1] as [UInt8] {
            scene.keyring.setEscrow([content])
            scene.uploader.stepWatch()
            #expect(try newest() == [content] && scene.uploader.hasStoredKeys)
        }
        #expect(scene.names(in: "escrows").count == 5)
        let last = try #require(scene.names(in: "escrows").last)
        scene.bucket.objects[last] = [9]
        #expect(try newest() == [4] && scene.repository.verify().damage == [RepositoryDamage(last, .altered)])
        scene.pass(.seconds(60))
        scene.settle()
        #expect(try newest() == [1] && scene.names(in: "escrows").count == 3)
        try scene.repository.put(escrow: [7], of: Incarnation(epoch: 1, id: 1))
        try scene.repository.put(escrow: [8], of: .first)
        #expect(try newest() == [7])
    }

    @Test func malformedKeysAreRefused() throws {
        let scene = try running()
        #expect(throws: StoreError.self) { try scene.edit { $0.add(recipient: [1], completion: $1) } }
        try replace(in: scene)
        let row = scene.keyring.keys.encoded
        #expect(BackupKeys(row: row) == scene.keyring.keys)
        #expect(BackupKeys(row: row.dropLast()) == nil && BackupKeys(row: [2] + row.dropFirst()) == nil)
    }
}
