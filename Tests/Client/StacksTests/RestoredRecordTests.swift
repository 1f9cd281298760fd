import EventModel
import StackCalls
import StackFormat
import StackResources
import Testing

@testable import Stacks

/// After a restore to an earlier time, IAM and keys are at their latest state, and a record describes them so.
@Suite struct RestoredRecordTests {
    private let bench: EngineBench

    init() throws { bench = try EngineBench() }

    private func policy(_ id: String, _ effect: String) -> String {
        "\n\(id) IAM::Policy 'PolicyName':'\(id)','Users':['u'],"
            + "'PolicyDocument':{'Statement':[{'Effect':'\(effect)','Action':'sqs:*','Resource':'*'}]}"
    }

    private func body() throws -> String { try #require(bench.record()?["Body"]?.string) }

    private func amended(_ earlier: String?, _ latest: String) throws -> StackRecord {
        guard case .amended(let body, _) = RestoredRecord(earlier: earlier, latest: latest) else {
            throw RecordFault.corrupt("not amended")
        }
        return try StackRecord(body: body)
    }

    @Test func aDeletionRemovesALaterAllowWithItsDeny() throws {
        try bench.call(.iam, "CreateUser", "'UserName':'u'")
        try bench.deploy("Old SQS::Queue" + policy("Deny", "Deny"))
        let earlier = try body()
        try bench.deploy("New SQS::Queue" + policy("Deny", "Deny") + policy("Allow", "Allow"))
        let record = try amended(earlier, body())
        #expect(record.sortedEntries.map(\.logicalID) == ["Allow", "Deny", "Old"])
        #expect(try amended(nil, body()).sortedEntries.map(\.logicalID) == ["Allow", "Deny"])
        try bench.store(body: record.body)
        try bench.delete()
        #expect(bench.failure { try bench.call(.iam, "DeleteUser", "'UserName':'u'") } == "")
    }

    @Test func aRecordWithoutSuchChangesOrWithoutSenseStays() throws {
        try bench.deploy("Old SQS::Queue\nK KMS::Key")
        let earlier = try body()
        try bench.deploy("New SQS::Queue")
        #expect(try RestoredRecord(earlier: earlier, latest: body()) == .unchanged)
        #expect(try RestoredRecord(earlier: nil, latest: body()) == .unchanged)
        #expect(RestoredRecord(earlier: earlier, latest: "{") == .impossible)
    }

    @Test func aKeyThatIsScheduledForDeletionIsNotReplacedWithoutConsent() throws {
        let both = "K KMS::Key\nQ SQS::Queue 'KmsMasterKeyId':@K"
        try bench.deploy(both)
        let id = try #require(try StackRecord(body: body()).sortedEntries.first?.identity?.reference)
        try bench.call(.kms, "ScheduleKeyDeletion", "'KeyId':'\(id)'")
        for resources in [both, "Q SQS::Queue"] {
            let failure = bench.failure { try bench.deploy(resources, consent: StackConsent(deletes: true)) }
            #expect(
                failure.hasPrefix("needsConsent") && failure.contains("cancel-key-deletion --key-id \(id)"),
                "\(failure)"
            )
        }
        try bench.call(.kms, "CancelKeyDeletion", "'KeyId':'\(id)'")
        #expect(try bench.changes(both) == ["update K"])
    }
}
