import AccessPolicy
import Advice
import EventModel
import InputFiles
import TemplateTree
import TypedInput

extension FuzzChecks {
    /// The input is a file. It must mean the same in UTF-16, and its text and lines go to every reader and advisor.
    static func typedInput(_ input: [UInt8]) throws {
        guard let text = try? InputText.decode(input) else { return }
        let saved: [UInt8] = [0xFF, 0xFE] + text.utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
        try require(try InputText.decode(saved).utf8.elementsEqual(text.utf8), "UTF-16 gives another text")
        _ = JSONReader.firstError(in: Array(text.utf8))?.words(in: Array(text.utf8))
        let lines = text.utf8.split(separator: 0x0A, omittingEmptySubsequences: false).map { Self.text($0) }
        for line in lines { try typedValue(line) }
        let vocabulary = PolicyVocabulary(actions: ["events:PutEvents": []], globalKeys: [], identityClaims: [])
        let advisor = PolicyTreeAdvice(attachment: .guardrail, vocabulary: vocabulary) { !$0.contains("?") }
        var advice = PatternAdvice.all(on: text, for: nil) + advisor.all(on: text)
        if let tree = try? TemplateJSON.root(of: text, maximumDepth: 64) { advice += advisor.all(on: tree) }
        try require(advice.allSatisfy { (1...lines.count).contains($0.line) }, "advice outside the text: \(advice)")
    }

    private static func typedValue(_ text: String) throws {
        let number = TypedNumber(text, in: .command).value
        try require(Int(text) == nil || text.utf8.count > 256 || number == Int(text), "\(text) is another number")
        try require([nil, number].contains(TypedNumber(text, in: .yaml).value), "\(text) is another number in YAML")
        try require(TypedAccount.meant(by: text) == nil || AccountID(text) == nil, "\(text) needs no other spelling")
        if let place = TypedOrganization(text) {
            try require(TypedOrganization(place.path) == place, "\(text) changes")
        }
        _ = OrganizationAdvice.all(on: OrganizationPlace(id: text, paths: [text]))
        _ = TypedQueue(text).arn(defaultRegion: "us-east-1")
    }
}
