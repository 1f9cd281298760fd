import Authorization
import EventModel
import PeerProtocol
import Router
import SansIO
import Simulation
import TestSupport
import Testing

/// A user or role gets no grant that was made to a former one of its name, wherever the policy is.
@Suite struct NamesakeTests {
    private let all = NamesakeScene.Grant.allCases

    private func granted(_ kind: PrincipalDeclaration.Kind = .user, declared: Bool = false) -> NamesakeScene {
        let scene = NamesakeScene(kind)
        scene.create(declared: declared)
        all.forEach(scene.save)
        #expect(all.map(scene.use) == all.map { _ in "allowed" })
        return scene
    }

    @Test(arguments: PrincipalDeclaration.Kind.allCases, [false, true])
    func onlyAPolicyThatIsSavedAgainAdmitsIt(kind: PrincipalDeclaration.Kind, isDeclared: Bool) {
        let scene = granted(kind, declared: isDeclared)
        scene.delete()
        scene.create(declared: isDeclared)
        #expect(scene.allowed == [])
        let shown = scene.must("events:DescribeEventBus", "", by: scene.owner)
        #expect(shown.contains("\(scene.holder):\(kind.rawValue)/deleted:A") && !shown.contains(scene.arn))
        for (index, grant) in all.enumerated() {
            scene.save(grant)
            #expect(scene.allowed == Array(all[...index]))
        }
        scene.restart(2)
        scene.peers.run(.seconds(70))
        #expect(scene.allowed == all)
    }

    @Test func aRenamedUserKeepsItsGrantsOnlyUntilAnotherTakesItsName() {
        let scene = granted()
        scene.rename(from: "x", to: "y")
        scene.rename(from: "y", to: "x")
        #expect(scene.allowed == all)
        scene.rename(from: "x", to: "y")
        scene.create(declared: false)
        #expect(scene.allowed == [])
    }

    @Test func aDeclaredUserGetsNoGrantOfTheUserThatItHides() {
        let scene = granted()
        scene.create(declared: true)
        #expect(scene.allowed == [])
    }

    @Test func theUsersOfARemovedAccountAreDeletedToo() {
        let scene = granted(declared: true)
        scene.peers.host([], on: 2)
        scene.delete()
        scene.restart(2)
        scene.create(declared: true)
        scene.peers.host([scene.holder], on: 2)
        scene.peers.run(.seconds(1))
        #expect(scene.allowed == [])
    }

    @Test func itWaitsForACellThatWasOutOfReach() {
        let scene = granted()
        scene.peers.crash(0)
        scene.delete()
        scene.create(declared: false)
        scene.restart(2)
        for grant in all { #expect(scene.use(grant).contains("has the name of a former user")) }
        scene.peers.restart(0)
        #expect(scene.allowed == [])
        scene.peers.run(.seconds(10))
        all.forEach(scene.save)
        #expect(scene.allowed == all)
    }

    @Test func aPolicyThatMovesToItsCellGrantsNothing() throws {
        let scene = granted()
        scene.delete()
        try scene.moveOwner()
        scene.create(declared: false)
        #expect(scene.allowed == [])
    }

    @Test func aCellOfAnEarlierReleaseKeepsServingItAndFollowsAfterItsUpgrade() {
        let scene = granted()
        scene.peers.cell(0).router.calls.register("iam.nameReused") { $1(.unsupported) }
        scene.delete()
        scene.create(declared: false)
        #expect(scene.allowed == [.queue, .bus])
        scene.restart(0)
        scene.peers.run(.seconds(40))
        #expect(scene.allowed == [])
    }

    @Test func theTargetOfAFormerAuthorEnds() {
        let scene = SubscriptionScene(.twoCells)
        scene.denyAnn("'Action':'kms:*','Resource':'*'")
        scene.allow("events:*", to: "arn:aws:iam::\(scene.subscriber):user/ann")
        scene.must("events:PutTargets", scene.target(), user: "ann")
        #expect(scene.outcome() == "delivered")
        scene.must("iam:UpdateUser", "'UserName':'ann','NewUserName':'former'")
        scene.denyAnn("'Action':'kms:*','Resource':'*'")
        #expect(scene.outcome().contains("withdrawn"))
        #expect(scene.text("events:PutTargets", scene.target(), user: "ann").contains("not authorized"))
    }

    /// After each step, the holder of the name has exactly the grants that were saved for it.
    @Test(arguments: TestScale.seeds(2, long: 100))
    func anyHistory(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        let scene = granted(seed % 2 == 0 ? .user : .role, declared: random.next() % 2 == 0 as UInt64)
        var saved = Set(all)
        var steps: [UInt64] = []
        func recreate() {
            scene.delete()
            if random.next() % 3 == 0 as UInt64 { scene.restart(2) }
            scene.create(declared: random.next() % 2 == 0 as UInt64)
            saved = []
        }
        for _ in 0..<10 {
            let step: UInt64 = random.next() % 8
            steps.append(step)
            switch step {
            case 0: recreate()
            case 1 where scene.ownersCell == 0:
                scene.peers.crash(0)
                recreate()
                scene.peers.restart(0)
            case 2: scene.restart(random.next() % 2 == 0 as UInt64 ? 0 : 2)
            case 3 where scene.ownersCell == 0: try scene.moveOwner()
            case 4 where scene.isDeclared == true: scene.suspendAndResume()
            default:
                let grant = all[Int(random.next() % 3 as UInt64)]
                scene.save(grant)
                saved.insert(grant)
            }
            #expect(Set(scene.allowed).isSubset(of: saved), "\(steps)")
            scene.peers.run(.seconds(10))
            #expect(Set(scene.allowed) == saved, "\(steps)")
        }
    }
}
