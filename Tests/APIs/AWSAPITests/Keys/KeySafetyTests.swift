import EventModel
import KeyManagement
import MemoryPorts
import Router
import SansIO
import Scheduler
import ServiceKit
import StorePorts
import Testing

@Suite struct KeySafetyTests {
    private let scene = KeyScene()
    private var base: DenyScene { scene.base }

    @Test func aKeyThatIsLoadedOverdueSurvivesTwelveHours() throws {
        let catalog = base.router.keys
        var warnings: [String] = []
        catalog.warn = { message, _ in warnings.append(message) }
        var key = try #require(catalog[arn: scene.key])
        key.state = .pendingDeletion(base.router.now)
        let address = catalog.keys.key("overdue", of: base.api.accounts[0], region: base.region)
        catalog.create(key, at: address) { _ in }
        scene.pass(seconds: 12 * 3_600 - 60)
        #expect(catalog[address] != nil && warnings.count { $0.contains("check the clock") } == 1)
        scene.pass(seconds: 180)
        #expect(catalog[address] == nil)
    }

    @Test(arguments: [false, true]) func nothingExpiresWhenADenialEnds(byRebinding: Bool) {
        scene.bindQueue(to: scene.key)
        scene.route(to: base.arn("sqs", "K"))
        base.deny("'Action':'kms:*','Resource':'*'")
        scene.put()
        scene.pass(seconds: 300)
        #expect(base.receive("K") == "")
        if byRebinding { scene.bindQueue(to: "") } else { base.deny(nil) }
        scene.pass(seconds: 2)
        #expect(base.receive("K") != "" && base.receive("dead") == "")
    }

    @Test func aUniversalTargetOutlastsItsMaximumAge() {
        scene.bindQueue(to: scene.key)
        scene.kms("DisableKey")
        let target = scene.impatient("arn:aws:scheduler:::aws-sdk:sqs:sendMessage")
        let input = #"{\'QueueUrl\':\'K\',\'MessageBody\':\'kept\'}"#
        scene.root("scheduler:CreateSchedule", "'Name':'s',\(DenyScene.timing),'Target':{\(target),'Input':'\(input)'}")
        scene.pass(seconds: 300)
        scene.kms("EnableKey")
        scene.pass(seconds: 5)
        #expect(base.receive("K").ranges(of: "kept").count >= 5 && base.receive("dead") == "")
    }

    @Test func thePurgeIsStoredWhenTheKeyDisappears() {
        var isStored = false
        base.router.keys.onChange = { [unowned base] arn in
            guard base.router.keys[arn: arn] == nil else { return }
            base.api.store.configuration(keys: [PurgeRequest.key]) { result in
                if case .success(let rows) = result { isStored = rows[0] != nil }
            }
        }
        scene.deleteKey()
        #expect(isStored)
    }

    @Test func schedulesThatAskForEncryptionAreFound() {
        let fields = "\(DenyScene.timing),'Target':{\(scene.impatient(base.arn("sqs", "K")))}"
        scene.root("scheduler:CreateSchedule", "'Name':'plain',\(fields)")
        scene.root("scheduler:CreateSchedule", "'Name':'s','KmsKeyArn':'\(scene.key)',\(fields)")
        var found: [String]?
        base.router.schedules.askingForEncryption(limit: 9, where: { _, isBound in isBound }) { found = try? $0.get() }
        scene.pass(seconds: 1)
        #expect(found == [base.arn("scheduler", "schedule/default/s")])
    }
}
