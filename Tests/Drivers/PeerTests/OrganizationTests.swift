import Assembly
import Authorization
import EventModel
import Explain
import PeerProtocol
import Queues
import SansIO
import Simulation
import Testing

@testable import Router
@testable import RuleCatalog

/// A policy that lets in an organization, for accounts of other cells (architecture §6).
@Suite struct OrganizationTests {
    private let a = PeerScene.a
    private let b = PeerScene.b

    /// Cell 0 hosts a and forwards to b in cell 1, whose bus lets in the organization `o-1`.
    private func openScene(
        stated: OrganizationPlace? = OrganizationPlace(id: "o-1", paths: ["o-1/r-1/ou-1/"]),
        covered names: String...,
        condition: String = #""StringEquals":{"aws:PrincipalOrgID":"o-1"}"#
    ) throws -> PeerScene {
        let scene = PeerScene()
        scene.addCell([a])
        scene.addCell([b])
        var certificate = PeerScene.names(0, [a])
        certificate.dnsNames += names.map { "\($0).organization.example.com" }
        scene.machines[0].certificate = scene.world.network.certificates.issue(certificate)
        scene.world.network.certificates.changed(scene.machines[0])
        declare(stated, of: a, on: 0, scene)
        scene.collect(b, on: 1)
        scene.putPolicy(
            #"{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"events:PutEvents","#
                + #""Resource":"*","Condition":{\#(condition)}}]}"#,
            on: b,
            of: 1
        )
        scene.forward(a, on: 0, to: b)
        return scene
    }

    private func declare(_ place: OrganizationPlace?, of account: AccountID, on index: Int, _ scene: PeerScene) {
        var declaration = AccountDeclaration(account: account)
        declaration.organizationID = place?.id
        declaration.organizationPaths = place?.paths ?? []
        scene.cell(index).router.decider.directory = IdentityDirectory([declaration])
    }

    /// The reason in the dead letter of an event that a forwards; nil if the event arrived.
    private func refusal(_ scene: PeerScene) throws -> String? {
        scene.put("1", by: a, on: 0)
        scene.run(.seconds(1))
        let letters = scene.drain(a, on: 0, queue: "dlq")
        #expect(scene.numbers(b, on: 1).count == 1 - letters.count)
        guard let letter = letters.first else { return nil }
        for attribute in letter.content.attributes where attribute.name == "ERROR_MESSAGE" {
            if case .text(let text) = attribute.value { return text }
        }
        return ""
    }

    @Test func aMemberOfAnotherCellGetsInWhenItsCertificateCoversTheOrganization() throws {
        #expect(try refusal(openScene(covered: "o-1")) == nil)
        #expect(try refusal(openScene(covered: "*")) == nil)
        #expect(try refusal(openScene(covered: "r-1.o-1")) == nil)
    }

    @Test func anOrganizationThatTheCertificateDoesNotCoverDoesNotCount() throws {
        let none = try #require(try refusal(openScene()))
        #expect(none.contains("no resource-based policy allows"))
        #expect(none.contains("The certificate needs the DNS name o-1.organization.example.com."), "\(none)")
        let other = try #require(try refusal(openScene(covered: "o-2", "r-1.o-12")))
        #expect(other.contains("does not cover it"))
    }

    @Test func aCellThatStatesNoOrganizationIsToldWhatToDo() throws {
        let text = try #require(try refusal(openScene(stated: nil, covered: "o-1")))
        #expect(text.contains("its cell states none: declare `organization`"), "\(text)")
        let wrong = try #require(try refusal(openScene(stated: OrganizationPlace(id: "o-2"), covered: "o-2")))
        #expect(wrong.contains("Account \(a) is in organization o-2"), "\(wrong)")
    }

    @Test func pathsCountAsFarAsTheyAreCovered() throws {
        let unit = #""ForAnyValue:StringLike":{"aws:PrincipalOrgPaths":"o-1/r-1/ou-1/*"}"#
        #expect(try refusal(openScene(covered: "ou-1.r-1.o-1", condition: unit)) == nil)
        #expect(try refusal(openScene(covered: "ou-2.r-1.o-1", condition: unit)) != nil)
        #expect(try refusal(openScene(stated: OrganizationPlace(id: "o-1"), covered: "o-1", condition: unit)) != nil)
    }

    /// A policy without such a condition does not make the refusal longer.
    @Test func otherRefusalsDoNotSpeakOfOrganizations() throws {
        let scene = try openScene(covered: "o-1", condition: #""StringEquals":{"aws:PrincipalAccount":"1"}"#)
        let text = try #require(try refusal(scene))
        #expect(text.hasSuffix("allows the events:PutEvents action"), "\(text)")
    }

    /// The certificate of cell 0 covers b, too; b belongs to where its own cell puts it.
    @Test func anAccountOfTheReceiverIsWhereItsOwnConfigurationPutsIt() throws {
        let scene = try openScene(covered: "*")
        var entry = try #require(scene.entry(1, from: b))
        entry.bus = scene.bus(b).arn
        entry.rule = scene.bus(b, "other").ruleARN("out")
        entry.hops = [scene.bus(b, "other").arn]
        declare(nil, of: b, on: 1, scene)
        let identity = CertificateIdentity(
            uris: [PeerScene.uri(0)],
            dnsNames: ["*.account.example.com", "*.organization.example.com"]
        )
        let stated = [b: OrganizationPlace(id: "o-1")]
        var verdict: PeerVerdict?
        func offer() {
            entry.id.event += 1
            let frame = ForwardFrame.encode([entry], origin: 1, organizations: stated)
            scene.cell(1).receiver.handle(frame, from: identity) { verdict = $0.verdicts.first }
            scene.run(.seconds(1))
        }
        offer()
        #expect(verdict?.kind == "denied")
        declare(OrganizationPlace(id: "o-1"), of: b, on: 1, scene)
        offer()
        #expect(verdict == .accepted)
    }

    @Test func explanationsSayFromWhereTheOrganizationIsKnown() throws {
        let scene = try openScene(covered: "o-1")
        let question = AccessQuestion(
            principal: a.description,
            action: "events:PutEvents",
            resource: scene.bus(b).arn
        )
        let early = try scene.cell(1).parts.explainer.explain(question)
        #expect(!early.verdict.isAllowed)
        #expect(early.lines.last?.contains("is not known here yet") == true, "\(early.lines)")
        var asked: AccessExplanation?
        try scene.cell(0).parts.explainer.explain(question) { asked = $0 }
        scene.run(.seconds(4))
        #expect(asked?.verdict == .allowed, "the question carries the organization: \(asked?.lines ?? [])")
        let late = try scene.cell(1).parts.explainer.explain(question)
        #expect(late.verdict == .allowed)
        #expect(late.lines.last?.contains("its cell states this, and the cell's certificate covers it") == true)
        let text = #"{"source":"test","detail-type":"T","detail":{}}"#
        let router = scene.cell(1).router
        let event = try HypotheticalEvent(Array(text.utf8), from: a, region: "us-east-1", now: router.now)
        let step = scene.cell(1).parts.explainer.simulate(event, by: "arn:aws:iam::\(a):root", of: a, to: scene.bus(b))
        #expect(step.outcome == .accepted && step.reasons.contains { $0.contains("in organization o-1") })
        let own = try scene.cell(1).parts.explainer.explain(
            AccessQuestion(principal: b.description, action: "events:PutEvents", resource: scene.bus(b).arn)
        )
        #expect(own.lines.last?.contains("Account \(b) is in no organization") == true, "\(own.lines)")
    }
}
