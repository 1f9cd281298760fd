import AccessPolicy
import Enrollment
import EventModel
import MemoryPorts
import NodeSettings
import PeerProtocol
import SansIO
import ServiceKit
import StorePorts
import TLS
import Testing

@testable import Trust

/// Statements about guardrails and organizations, with real certificates (decision 83).
@Suite struct GuardrailRegistryTests {
    private let shard = VirtualShard()
    private let a: AccountID
    private let b: AccountID
    private let acme = AccountPlace.member(OrganizationPlace(id: "o-acme", paths: ["o-acme/r-1/"]))

    init() throws {
        a = try #require(AccountID("111122223333"))
        b = try #require(AccountID("444455556666"))
    }

    private func guardrail(_ name: String, on target: String = "o-acme", _ action: String = "sqs:*") -> Guardrail {
        Guardrail(
            name: name,
            attachments: [target].compactMap { Guardrail.Attachment($0) },
            document: #"{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Action":"\#(action)","Resource":"*"}]}"#
        )
    }

    private func single(on store: MemoryStore) -> GuardrailKeeper {
        let log = TrustLog { _, _, _ in }
        let keeper = GuardrailKeeper(
            certificates: OpenSSLCertificates(),
            store: store,
            side: InlineWork(),
            clock: shard,
            log: log
        )
        keeper.hosted = { [a, acme] in $0 == a ? acme : .unknown }
        keeper.load { #expect($0 == nil) }
        shard.run()
        return keeper
    }

    /// Whether something has changed, or else the refusal.
    private func outcome(_ call: (@escaping GuardrailKeeper.Completion) -> Void) -> String {
        var text = "no response"
        call { result in
            switch result {
            case .success(let change): text = change.isChanged ? "changed" : "same"
            case .failure(let refusal): text = refusal.text
            }
        }
        shard.run()
        return text
    }

    @Test func aRecordOfTheLastReleaseKeepsItsMeaningUntilItIsPutAgain() {
        var stored = guardrail("one")
        stored.bindsOwnWorkAsRoot = true
        #expect(!GuardrailRecord(stored).body.contains("version"), "version 0.4.0 has written this record")
        let store = MemoryStore(schedule: shard.post)
        #expect(outcome { single(on: store).put(stored, completion: $0) } == "changed")
        let upgraded = single(on: store)
        #expect(upgraded.book.guardrails.guardrails.map(\.bindsOwnWorkAsRoot) == [true])
        #expect(outcome { upgraded.put(guardrail("one"), completion: $0) } == "changed")
        #expect(single(on: store).book.guardrails.guardrails.map(\.bindsOwnWorkAsRoot) == [false])
    }

    @Test func aSingleNodeKeepsItsOwn() {
        let store = MemoryStore(schedule: shard.post)
        let keeper = single(on: store)
        #expect(outcome { keeper.put(guardrail("one"), completion: $0) } == "changed")
        #expect(outcome { keeper.put(guardrail("one"), completion: $0) } == "same")
        #expect(outcome { keeper.put(guardrail("two"), completion: $0) } == "changed")
        #expect(outcome { keeper.remove("two", completion: $0) } == "changed")
        #expect(outcome { keeper.remove("two", completion: $0) } == "same")
        #expect(keeper.place(of: b) == .outside)
        #expect(outcome { keeper.declare(b, in: acme, completion: $0) } == "changed")
        #expect(outcome { keeper.declare(a, in: .outside, completion: $0) }.contains("that hosts it"))
        let restarted = single(on: store)
        #expect(restarted.book.guardrails == GuardrailSet([guardrail("one")]))
        #expect(restarted.place(of: b) == acme)
        #expect(outcome { restarted.declare(b, in: .unknown, completion: $0) } == "changed")
        #expect(restarted.place(of: b) == .outside)
    }

    @Test func editsAtTheSameTimeKeepEachOther() {
        let store = MemoryStore(schedule: shard.post)
        let keeper = single(on: store)
        let (first, second) = (guardrail("one").document, guardrail("one", "events:*").document)
        #expect(outcome { keeper.put(guardrail("one"), completion: $0) } == "changed")
        let edits = [
            GuardrailEdit(name: "one", document: nil, attaching: [.account(a)]),
            GuardrailEdit(name: "one", document: second, replacing: first),
            GuardrailEdit(name: "one", document: nil, attaching: [.account(b)], detaching: [.organization("o-acme")]),
            // Its operator has agreed to replace the first policy, not the second.
            GuardrailEdit(name: "one", document: guardrail("one", "kms:*").document, replacing: first),
        ]
        var succeeded = [Bool?](repeating: nil, count: edits.count)
        for (index, edit) in edits.enumerated() { keeper.edit(edit) { succeeded[index] = (try? $0.get()) != nil } }
        shard.run()
        #expect(succeeded == [true, true, true, false])
        let expected = Guardrail(name: "one", attachments: [.account(a), .account(b)], document: second)
        #expect(single(on: store).book.guardrails == GuardrailSet([expected]))
        #expect(outcome { keeper.edit(edits[0], completion: $0) } == "same")
    }

    @Test func attachmentsThatBindNoKnownAccountAreTold() throws {
        let keeper = single(on: MemoryStore(schedule: shard.post))
        func binding() throws -> [String] {
            try #require(keeper.bindingAttachments(hosting: [a])).map(\.description).sorted()
        }
        #expect(try binding() == ["\(a)", "o-acme", "o-acme/", "o-acme/r-1/"])
        _ = outcome { keeper.declare(b, in: .member(OrganizationPlace(id: "o-other")), completion: $0) }
        #expect(try binding() == ["\(a)", "\(b)", "o-acme", "o-acme/", "o-acme/r-1/", "o-other"])
    }

    @Test func aFullDiskStoresAGuardrail() {
        let store = MemoryStore(schedule: shard.post)
        let keeper = single(on: store)
        store.faults.isFull = true
        #expect(outcome { keeper.put(guardrail("one"), completion: $0) } == "changed")
        #expect(single(on: store).book.guardrails.guardrails.count == 1)
    }

    @Test func aRefusedChangeIsNotInForce() {
        let store = MemoryStore(schedule: shard.post)
        let keeper = single(on: store)
        #expect(outcome { keeper.put(guardrail("a b"), completion: $0) }.contains("the name of a guardrail"))
        store.faults.isFailing = true
        #expect(outcome { keeper.put(guardrail("one"), completion: $0) }.hasPrefix("nothing is changed"))
        #expect(keeper.book.guardrails.isEmpty)
        store.faults.isFailing = false
        for number in 1...GuardrailSet.maximumCount {
            #expect(outcome { keeper.put(guardrail("g\(number)"), completion: $0) } == "changed")
        }
        #expect(outcome { keeper.put(guardrail("more"), completion: $0) }.contains("at most 100"))
        #expect(outcome { keeper.put(guardrail("g1", "events:*"), completion: $0) } == "changed")
        #expect(keeper.book.guardrails.guardrails.count == GuardrailSet.maximumCount)
    }

    @Test func anAccountMovesOnlyToACellWithItsGuardrails() {
        let (here, there) = (
            single(on: MemoryStore(schedule: shard.post)), single(on: MemoryStore(schedule: shard.post))
        )
        func offer() -> [String] {
            var offer = MoveOffer(now: shard.now, origin: 1, bytes: 0)
            GuardrailPrerequisites(here).addRequirements(of: a, to: &offer)
            return offer.services.keys.sorted()
        }
        func refusals() -> [String] {
            let move = MoveContext(account: a, peer: "there", origin: 1)
            var texts: [String] = []
            for case .piece(let piece) in GuardrailPrerequisites(here).export(.prerequisites, in: move) {
                GuardrailPrerequisites(there).adopt(piece, in: move) {
                    if case .failure(let fault) = $0 { texts.append(fault.text) }
                }
            }
            return texts
        }
        _ = outcome { here.put(guardrail("elsewhere", on: "o-acme/r-2"), completion: $0) }
        #expect(offer() == [] && refusals() == [])
        _ = outcome { here.put(guardrail("one", on: "o-acme/r-1"), completion: $0) }
        _ = outcome { there.put(guardrail("one", on: "o-acme/r-1", "sqs:PurgeQueue"), completion: $0) }
        #expect(offer() == ["guardrails"] && refusals().first?.contains("lacks the guardrail one") == true)
        _ = outcome { there.put(guardrail("one", on: "o-acme/r-1"), completion: $0) }
        #expect(refusals() == [])
    }

    @Test func onlyATrustedNodeCASigns() throws {
        let scene = try FactScene()
        let (trust, now) = (try scene.trust(of: "east-1"), scene.shard.now)
        func refusal(_ statement: RegistryStatement) -> String {
            do {
                try statement.verify(with: trust, certificates: scene.port, trustDomain: FactScene.domain, now: now)
                return ""
            } catch {
                return "\(error)"
            }
        }
        let plain = RegistryStatement(key: "guardrail/one", changed: now.milliseconds, revised: 0, body: nil)
        let signed = try plain.signed(by: scene.authority)
        #expect(refusal(signed) == "")
        #expect(refusal(plain).contains("no signature"))
        let edges = try scene.makeAuthority("edges", for: "edges.example.com")
        #expect(refusal(try plain.signed(by: edges)).contains("not signed by a node CA"))
        #expect(refusal(try plain.signed(by: FactScene().authority)).contains("not signed by a node CA"))
        let renamed = String(decoding: signed.jsonBytes, as: UTF8.self).replacing("/one", with: "/two")
        #expect(refusal(try #require(RegistryStatement(json: Array(renamed.utf8)))).contains("not signed"))
        let last = RegistryStatement(key: "guardrail/one", changed: .max, revised: 0, body: nil)
        #expect(refusal(try last.signed(by: scene.authority)).contains("from the future"))
    }

    @Test func aNewSignatureDoesNotMakeAnOldContentTheLatest() throws {
        let (key, now) = (try FactScene().authority, shard.now)
        var restored = GuardrailBook()
        try restored.state(GuardrailRecord(guardrail("one")).body, about: "guardrail/one", signer: key, now: now)
        var peer = restored
        try peer.state(nil, about: "guardrail/one", signer: key, now: now + .seconds(-60))
        let old = try #require(restored["guardrail/one"])
        try restored.revise(old, to: old.body, signer: key, now: now + .seconds(3_600))
        try peer.insert(#require(restored["guardrail/one"]))
        try restored.insert(#require(peer["guardrail/one"]))
        #expect([peer, restored].allSatisfy { $0["guardrail/one"]?.body == nil })
    }

    @Test func aCellStatesOnlyWhatItWasGranted() throws {
        let (key, now) = (try FactScene().authority, shard.now)
        let (c, d) = (try #require(AccountID("777788889999")), try #require(AccountID("000000000004")))
        var registry = try Registry(trustDomain: "example.com", certificates: OpenSSLCertificates())
        try registry.grants.claim([a], organization: "o-acme", for: "east", isOrdered: true, now: now)
        try registry.grants.claim([b], organization: nil, for: "east", isOrdered: true, now: now)
        try registry.grants.claim([c], organization: "o-old", for: "west", isOrdered: true, now: now)
        try registry.grants.claim([d], organization: nil, for: "west", isOrdered: true, now: now)
        let stated = PlaceList([a: acme, b: .member(OrganizationPlace(id: "o-old")), d: acme])
        var book = GuardrailBook()
        let reports = [
            "east": GrantRequest.Report(hosted: ["\(a)", "\(b)", "\(d)"], places: stated),
            "west": GrantRequest.Report(hosted: ["\(c)", "\(d)"]),
        ]
        try book.publish(registry, reports: reports, signer: key, now: now)
        book.index()
        #expect(book.places == [a: acme], "a report without places says nothing")
        let digest = book.digest
        try book.publish(registry, reports: [:], signer: key, now: now + .seconds(5))
        book.index()
        #expect(book.digest == digest)
        registry.grants.withdraw("o-acme", from: "east")
        try book.publish(registry, reports: [:], signer: key, now: now + .seconds(10))
        book.index()
        #expect(book.places[a] == nil)
    }

    @Test func pathsThatAListCannotCarryAreUnknown() {
        let odd = OrganizationPlace(id: "o-acme", paths: ["o-acme/r-1/", "o-acme/e\u{301}/"])
        let places = PlaceList([a: .member(odd), b: .member(OrganizationPlace(id: "o-\u{e9}"))]).places
        #expect(places[a]?.organization?.paths == ["o-acme/r-1/"] && places[a]?.organization?.hasUnprovenPaths == true)
        #expect(places[b] == .unknown)
    }

    @Test func aGuardedAccountGoesOnlyToAReleaseThatEnforces() throws {
        let scene = try IssuerScene()
        try scene.join("east", "east-1")
        let keeper = try #require(scene.plane).guardrails
        let change = try scene.result { keeper.put(guardrail("one", on: "\(a)"), completion: $0) }
        #expect(change.lagging.map(\.name) == ["east"])
        _ = try scene.result { keeper.put(guardrail("two", on: "o-acme/r-1"), completion: $0) }

        var claim = GrantRequest.Claim()
        claim.accounts = ["\(a)"]
        func ask(_ request: GrantRequest) throws -> GrantResponse {
            try scene.result { (done: @escaping (Result<GrantResponse, Never>) -> Void) in
                scene.issuer?.answer(request, from: "east") { done(.success($0)) }
            }
        }
        #expect(try ask(GrantRequest(claim: claim, enforcesGuardrails: nil)).refusal?.hasPrefix("upgrade cell") == true)
        #expect(scene.issuer?.registry.holders(of: a) == [])
        #expect(try ask(GrantRequest(claim: claim)).guardrails?.map(\.key) == ["guardrail/one"])

        let token = try scene.inviteEdge("shop", ["\(b)"], organization: "o-acme").text()
        let signing = try scene.port.request(forKey: scene.port.makeKey()).pem
        let former = EnrollmentRequest(signingRequest: signing, token: token, enforcesGuardrails: nil)
        #expect(try scene.post(former.jsonBytes, path: EnrollmentRequest.path).text.contains("upgrade the edge"))
        let present = EnrollmentRequest(signingRequest: signing, token: token)
        let body = try scene.post(present.jsonBytes, path: EnrollmentRequest.path).response?.body
        #expect(EdgeCredentials(json: body ?? [])?.guardrails?.map(\.key) == ["guardrail/two"])
    }
}
