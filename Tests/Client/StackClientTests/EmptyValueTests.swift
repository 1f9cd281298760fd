import StackTemplates
import TemplateTree
import Testing

@testable import StackClient

/// A key without a value would deploy the default.
@Suite struct EmptyValueTests {
    /// The errors of a template whose sixth line is `line`.
    private func errors(_ line: String, type: String = "SQS::Queue") throws -> [TemplateError] {
        let text = """
            Transform: AWS::Serverless-2016-10-31
            Resources:
              Orders:
                Type: AWS::\(type)
                Properties:
                  \(line)
            """
        do {
            _ = try StackTemplate(TemplateDocument.parse(text))
            return []
        } catch let failure as TemplateErrors {
            return failure.errors
        }
    }

    @Test(arguments: [
        "KmsMasterKeyId:", "RedrivePolicy:", "KmsMasterKeyId: ~", "KmsMasterKeyId: null", "RedrivePolicy: # later",
        "RedrivePolicy: {deadLetterTargetArn: , maxReceiveCount: 1}", "Tags: [{Key: a, Value: }]",
        "KmsMasterKeyId: !If [IsOn, alias/k, null]",
    ])
    func anEmptyPropertyIsRefusedWithItsLine(line: String) throws {
        let found = try errors(line)
        #expect(found.count == 1 && found[0].line == 6 && found[0].message.contains("has no value"), "\(found)")
    }

    @Test func theTransformOfSAMDoesNotDropOne() throws {
        let found = try errors("DeadLetterQueue:", type: "Serverless::Function")
        #expect(found.contains { $0.line == 6 && $0.message.contains("has no value") }, "\(found)")
    }

    @Test(arguments: [
        "", "KmsMasterKeyId: ''", "KmsMasterKeyId: !Ref AWS::NoValue", "EventPattern: {detail: {a: [null]}}",
    ])
    func whatIsMeantToBeEmptyPasses(line: String) throws {
        #expect(try errors(line).isEmpty)
    }
}
