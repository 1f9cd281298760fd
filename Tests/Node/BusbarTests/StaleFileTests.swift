import AccessReview
import Authorization
import EventModel
import Foundation
import Replication
import SansIO
import Testing

@testable import NodeSettings

/// An earlier file suspends what it lacks, and destroys nothing.
@Suite struct StaleFileTests {
    private static let admin = "policies: [{document: '\(ReloadBench.allow)'}]"
    /// Edits of the configuration that only give access.
    private static let grants = [
        ("      - {id: OTHER,", "      - {id: NEW, secret: 0123456789abcdef-7}\n      - {id: OTHER,"),
        ("      - name: bob\n", "      - name: bob\n        \(admin)\n"),
        ("      - name: bob\n", "      - name: bob\n        certificates: [bob.example.com]\n"),
        (
            "      - name: bob\n",
            "      - {name: dan, keys: [{id: DAN, secret: 0123456789abcdef-8}]}\n      - name: bob\n"
        ),
        ("      - name: forward\n", "      - name: forward\n      - {name: root, \(admin)}\n"),
        ("      - name: forward\n", "      - name: forward\n        \(admin)\n"),
        ("accounts:\n", "accounts:\n  - {id: \"999900001111\", keys: [{id: LATE, secret: 0123456789abcdef-9}]}\n"),
    ]

    private let bench: ReloadBench

    init() throws { bench = try ReloadBench() }

    /// The keys, certificates and rights in force.
    private var access: Set<String> {
        var found = Set(bench.keys)
        for principal in bench.files.accounts.flatMap(\.principals) {
            let rights = principal.declaration.policies.filter { $0 != PolicyIntersection.denial }
            found.formUnion(principal.certificates + rights.map { "\(principal.declaration.name) \($0)" })
        }
        return found
    }

    @Test(arguments: grants.indices, [false, true])
    func aRevertedGrantIsSuspendedUntilItReturnsOrIsDeleted(grant: Int, restarts: Bool) throws {
        let deliver = { try restarts ? bench.restart($0) : bench.apply($0) }
        let before = access
        let newest = bench.configuration.replacing(Self.grants[grant].0, with: Self.grants[grant].1)
        #expect(try deliver(newest).isEmpty)
        let granted = access
        #expect(granted.isStrictSuperset(of: before))
        for _ in 1...2 {
            #expect(try deliver(bench.configuration).contains { $0.hasSuffix(ReloadRefusal.confirmation) })
            #expect(access == before)
        }
        #expect(try deliver(newest).isEmpty && access == granted)
        _ = try deliver(bench.configuration)
        #expect(try bench.reload(bench.configuration).isEmpty && access == before)
        #expect(bench.files.state.suspensions.isEmpty)
        _ = try deliver(newest)
        #expect(access == before, "the file with the grant is now the earlier one")
    }

    @Test func anEarlierFileGivesNothingBackAndKeepsQuotas() throws {
        let newest = bench.configuration.replacing(
            "        policies: [{file: \(bench.folder.path)/alice.json}]\n",
            with: ""
        )
        .replacing("    organization:", with: "    quotas: {queues: 3}\n    organization:")
        #expect(try bench.apply(newest).isEmpty)
        let narrowed = access
        #expect(try bench.apply(bench.configuration).count == 2 && access == narrowed)
        #expect(try bench.account("111122223333").quotas.count == 1 && bench.files.state.suspensions.isEmpty)
    }

    @Test func aUserWithOtherTagsHasNoRights() throws {
        let newest = bench.configuration.replacing("- name: alice\n", with: "- name: alice\n        tags: {team: a}\n")
        try bench.apply(newest)
        try bench.apply(bench.configuration)
        let account = try bench.account("111122223333")
        #expect(
            account.hasSuspendedRights
                && account.principals.contains { $0.declaration.policies == [PolicyIntersection.denial] }
        )
        #expect(try bench.apply(newest).isEmpty && !bench.account("111122223333").hasSuspendedRights)
    }

    @Test(arguments: [false, true]) func theKeysOfCommandsGoWithTheirUser(isOfIdentityFile: Bool) throws {
        let arn = isOfIdentityFile ? "arn:aws:iam::777788889999:user/dan" : "arn:aws:iam::111122223333:user/dan"
        func declare(_ hasUser: Bool, other: String = "") throws -> [String] {
            guard isOfIdentityFile else {
                let user = hasUser ? "      - name: dan\n" : ""
                return try bench.apply(
                    bench.configuration.replacing("    roles:\n", with: user + "    roles:\n" + other)
                )
            }
            try bench.write("identities.json", bench.identities)
            try IdentityFile.edit(bench.folder.path + "/identities.json") { file in
                let dan = IdentityFile.Principal(
                    kind: "user",
                    name: "dan",
                    path: "/",
                    tags: [:],
                    policies: [],
                    keys: []
                )
                if hasUser { file.accounts[0].principals.append(dan) }
                if !other.isEmpty { file.accounts[0].name = "shop" }
            }
            return try bench.apply(bench.configuration)
        }
        let before = bench.keys
        _ = try declare(true)
        try bench.run(.createKey(IdentityFile.Subject(arn), clientToken: nil))
        let made = try #require(bench.keys.first { !before.contains($0) })

        #expect(try declare(false).count == 1 && bench.keys == before)
        #expect(throws: IdentityFile.Failure.self) { try bench.run(.changeKey(id: made, .activate)) }
        #expect(try declare(true).isEmpty && bench.keys.contains(made))

        #expect(try declare(false, other: "      - name: other\n").isEmpty && bench.keys == before)
        _ = try declare(true, other: "      - name: other\n")
        #expect(bench.keys == before)
    }

    @Test func aWaitingCommandSetsWhatItNamesAlthoughItSawThat() throws {
        let bob = try IdentityFile.Subject("arn:aws:iam::111122223333:user/bob")
        var none = IdentityChange.PrincipalFields()
        none.policies = []
        var all = IdentityChange.PrincipalFields()
        all.policies = [ReloadBench.allow]
        let pairs: [(IdentityChange, IdentityChange)] = [
            (.changeKey(id: "BOB", .deactivate), .changeKey(id: "BOB", .activate)),
            (.changeKey(id: "SEALED", .deactivate), .changeKey(id: "SEALED", .activate)),
            (.putPrincipal(bob, none), .putPrincipal(bob, all)),
        ]
        for (revocation, grant) in pairs {
            try bench.run(revocation)
            let revoked = access
            let draft = try bench.files.files.draft(on: bench.files.state, by: "", at: .zero) {
                try $0.apply(revocation) { _ in true }
            }
            var command = draft.command
            command.insist(on: revocation, in: draft.state)
            try bench.run(grant)
            #expect(access != revoked)
            try bench.files.files.queue.add(ownerOf: nil) { command }
            try bench.restart(bench.configuration)
            #expect(access == revoked)
        }
    }
}

/// Members that get the same files at different times.
@Suite final class StaleMemberFileTests: TwoMembers {
    @Test func aSuspensionLastsWhileAnyMemberHasTheEarlierFile() throws {
        let earlier = #"accounts: [{id: "999988887777"}]"#
        func deliver(_ text: String, to member: Member) throws {
            try member.configure(text)
            try reload(member)
        }
        for text in [earlier, declared] {
            for member in [leader, standby] { try deliver(text, to: member) }
        }
        try deliver(earlier, to: standby)
        try reload(leader)
        #expect(try keys(leader).isEmpty, "the newest file of another member undoes no revert")
        try deliver(earlier, to: leader)
        try deliver(declared, to: standby)
        #expect(try keys(leader).isEmpty)
        try deliver(declared, to: leader)
        #expect(try keys(leader) == ["AKIAFILE"])

        try deliver(earlier, to: standby)
        try reload(leader, .confirm)
        #expect(try keys(leader) == ["AKIAFILE"], "consent stands in for a member that is gone")
    }
}
