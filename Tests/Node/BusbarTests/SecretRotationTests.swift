import MemoryPorts
import SansIO
import StorePorts
import Synchronization
import TestSupport
import Testing

@testable import Trust

/// Admin tokens and root keys on their way to all members (docs/operations/encryption.md).
@Suite struct SecretRotationTests {
    private let scene = RotationScene()
    private let first = RotationScene.firstToken

    private func token(_ text: String, isHeld: Bool = false) -> RotationOrder {
        var order = RotationOrder(id: text, subject: .adminToken)
        (order.user, order.token, order.isHeld) = ("admin", text, isHeld)
        return order
    }

    private var accepted: [[String]] { scene.disks.map(\.accepted) }

    @Test func bothTokensWorkDuringAPauseAndOnlyTheNewOneAfterIt() throws {
        try scene.ask { $0.begin(token("secret-a", isHeld: true), completion: $1) }
        #expect(scene.status.rotations.map(\.isPaused) == [true])
        #expect(accepted == Array(repeating: ["secret-a", first], count: 3))
        #expect(scene.refusal(of: token("b")).contains("is unfinished"))
        try scene.ask { $0.proceed(id: "secret-a", isHeld: false, isForced: false, completion: $1) }
        #expect(scene.status.rotations.isEmpty && scene.status.finished.map(\.isCancelled) == [false])
        #expect(accepted == Array(repeating: ["secret-a"], count: 3))
        // A repetition changes nothing, and no member has responded with a secret.
        try scene.ask { $0.begin(token("secret-a"), completion: $1) }
        #expect(scene.status.finished.count == 1)
        #expect(!String(decoding: scene.responses, as: UTF8.self).contains("secret-a"))
    }

    @Test func aReplacedTokenNeverReturnsAndTheFileStillLocksOut() throws {
        for text in ["a", "b"] { try scene.ask { $0.begin(token(text), completion: $1) } }
        for (lines, valid) in [
            ([first], ["b"]), (["a"], ["b"]), ([first, "added"], ["b", "added"]), (["other"], ["other"]),
        ] {
            #expect(scene.disks[1].stored.tokens(for: lines) == valid)
        }
        for used in [first, "a", "b"] {
            var order = token(used)
            order.id = "again"
            #expect(scene.refusal(of: order) == "this token is or was in use")
        }
    }

    @Test func aCancelledTokenIsVoid() throws {
        try scene.ask { $0.begin(token("a", isHeld: true), completion: $1) }
        try scene.ask { $0.cancel(id: "a", completion: $1) }
        #expect(scene.status.finished.map(\.isCancelled) == [true])
        #expect(accepted == Array(repeating: [first], count: 3))
    }

    @Test func anAbsentMemberFollowsWithoutALeader() throws {
        scene.kill(2)
        try scene.ask { $0.begin(token("a"), completion: $1) }
        #expect(scene.status.rotations.isEmpty && scene.status.behind == ["m2 does not respond (it is down)"])
        #expect(accepted == [["a"], ["a"], [first]])
        scene.kill(0)
        scene.start(2)
        scene.shard.advance(by: .seconds(1))
        #expect(scene.disks[2].accepted == ["a"])
    }

    @Test func anOutdatedListGivesARemovedMemberNothingUntilItJoinsAgain() throws {
        scene.lists[0] = [0, 2]
        try scene.ask { $0.begin(token("a"), completion: $1) }
        // The removed one asks too.
        for index in [2, 1] {
            scene.keepers[index]?.catchUp()
            scene.shard.advance(by: .seconds(5))
        }
        #expect(accepted == [["a"], [first], ["a"]] && scene.disks[1].stored.version == 0)
        scene.lists[0] = [0, 1, 2]
        scene.keepers[1]?.catchUp()
        scene.shard.advance(by: .seconds(1))
        #expect(scene.disks[1].accepted == ["a"])
    }

    @Test func aNewMemberThatLeadsBeforeAVersionNamesItGetsTheSecrets() throws {
        scene.kill(1)
        scene.lists = [[0, 2], [0, 1, 2], [0, 2]]
        try scene.ask { $0.begin(token("a"), completion: $1) }
        scene.lists = Array(repeating: [0, 1, 2], count: 3)
        scene.start(1)
        scene.lead(1)
        scene.shard.advance(by: .seconds(5))
        try scene.ask { $0.begin(token("b"), completion: $1) }
        #expect(accepted == [["b"], ["b"], ["b"]])
    }

    @Test func aCancelledRootKeyOfAKitBeginsAgain() throws {
        var outcome: Result<RootKeyOutcome, RotationRefusal>?
        scene.safeguard = { $0(JoinFailure("no bucket")) }
        scene.rotator?.rotateRootKey(id: "k") { outcome = $0 }
        scene.shard.advance(by: .seconds(1))
        try scene.ask { $0.cancel(id: "k", completion: $1) }
        #expect(outcome == .failure(RotationRefusal("it was cancelled")) && scene.status.rotations.isEmpty)
        scene.safeguard = { $0(nil) }
        #expect(try scene.ask { $0.rotateRootKey(id: "k", completion: $1) } == .rotated)
        #expect(scene.wrappedBy == "m0-2" && scene.status.finished.map(\.isCancelled) == [false])
    }

    @Test func nothingBeginsUnlessEveryMemberThatRespondsCanFollow() throws {
        var stranger = token("a")
        stranger.user = "nobody"
        #expect(scene.refusal(of: stranger).contains("lacks an admin user nobody"))
        #expect(scene.refusal(of: token("no id")).contains("the id must be"))
        #expect(scene.refusal(of: RotationOrder(id: "a", subject: .nodeAuthority)).contains("does not have the fields"))
        scene.kill(1)
        scene.kill(2)
        #expect(scene.refusal(of: token("a")).contains("no majority"))
        #expect(scene.disks.allSatisfy { $0.stored.version == 0 })
    }

    @Test func theRootKeyWaitsForTheSafeguardAndForAFullDisk() throws {
        var outcome: Result<RootKeyOutcome, RotationRefusal>?
        var failure: JoinFailure? = JoinFailure("no bucket")
        scene.safeguard = { $0(failure) }
        scene.rotator?.rotateRootKey(id: "k") { outcome = $0 }
        scene.shard.advance(by: .seconds(60))
        #expect(scene.status.rotations.first?.waitingFor.first?.contains("no bucket") == true)
        failure = nil
        scene.disks[1].state.withLock { $0.isFull = true }
        scene.shard.advance(by: .seconds(60))
        #expect(scene.status.rotations.first?.waitingFor == ["m1: the disk is full"])
        #expect(outcome == nil && scene.wrappedBy == "first")
        scene.disks[1].state.withLock { $0.isFull = false }
        scene.shard.advance(by: .seconds(60))
        #expect(outcome == .success(.rotated) && scene.wrappedBy == "m0-1")
        #expect(scene.disks.allSatisfy { $0.rootKey == "m0-1" && $0.stored.rootKeys == ["m0-1", "first"] })
        #expect(try scene.ask { $0.rotateRootKey(id: "k", completion: $1) } == .rotated)
        #expect(scene.wrappedBy == "m0-1")
    }

    @Test func aLostFileIsWrittenAgain() throws {
        try scene.ask { $0.begin(token("a"), completion: $1) }
        scene.kill(1)
        scene.disks[1].state.withLock { $0.stored = HeldSecrets() }
        scene.start(1)
        scene.shard.advance(by: .seconds(1))
        #expect(scene.disks[1].stored == scene.disks[0].stored)
    }

    @Test func theDigestsOfReplacedTokensAreBounded() {
        var held = HeldSecrets()
        let inFile = Secret(.adminToken, key: first)
        for number in 0..<(HeldSecrets.maximumReplaced + 5) {
            var rotation = Rotation(id: "r", subject: .adminToken, started: 0)
            let new = Secret(.adminToken, key: "\(number)")
            rotation.replacements = [SecretReplacement(secret: new, replaced: [held.present(for: inFile).digest])]
            held.rotations = [rotation]
            held.switchOver(rotation, inFiles: [inFile.digest])
        }
        #expect(held.replacements.map(\.replaced.count) == [HeldSecrets.maximumReplaced + 1])
        #expect(held.present(for: inFile).key == "\(HeldSecrets.maximumReplaced + 4)")
    }

    /// Members crash at any moment, and those that have missed everything become the leader.
    @Test(arguments: 0..<UInt64(TestScale.count(20, long: 500)))
    func aMajorityCanAlwaysOpenTheStore(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        var succeeded: [String] = []
        for step in 0..<40 {
            let id = "k\(step / 10)"
            scene.rotator?.rotateRootKey(id: id) { if $0 == .success(.rotated) { succeeded.append(id) } }
            scene.shard.advance(by: .milliseconds(Int.random(in: 0..<90, using: &random)))
            let holders = scene.disks.count { ([$0.rootKey] + $0.stored.rootKeys).contains(scene.wrappedBy) }
            #expect(holders >= 2)
            #expect(succeeded.isEmpty || scene.wrappedBy != "first")
            let victim = Int.random(in: 0..<3, using: &random)
            scene.kill(victim)
            for index in 0..<3 where scene.keepers[index] == nil && (index != victim || Bool.random(using: &random)) {
                scene.start(index)
            }
            if scene.rotator == nil {
                scene.lead(try #require(scene.keepers.keys.sorted().randomElement(using: &random)))
            }
        }
        for index in 0..<3 where scene.keepers[index] == nil { scene.start(index) }
        scene.shard.advance(by: .seconds(120))
        #expect(try scene.ask { $0.rotateRootKey(id: "last", completion: $1) } == .rotated)
        #expect(scene.status.rotations.isEmpty && scene.status.behind.isEmpty)
        #expect(scene.disks.allSatisfy { $0.rootKey == scene.wrappedBy })
    }
}
