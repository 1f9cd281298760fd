import EventModel
import StackTemplates
import TemplateTree

/// Templates as JSON text with single quotes.
enum TemplateText {
    static func json(_ text: String) throws -> JSONValue {
        try JSONValue(parsing: text.utf8.map { $0 == UInt8(ascii: "'") ? UInt8(ascii: "\"") : $0 })
    }

    static func node(_ text: String) throws -> TemplateNode {
        var lines = valueLines(text)[...]
        return TemplateNode(try json(text), lines: &lines, otherwise: 1)
    }

    /// The line on which each value begins.
    private static func valueLines(_ text: String) -> [Int] {
        guard text.utf8.contains(0x0A) else { return [] }
        var (lines, line, isInString, isInWord) = ([Int](), 1, false, false)
        for character in text {
            if character == "'" {
                isInString.toggle()
                if isInString { lines.append(line) }
            } else if !isInString {
                let isWord = character.isLetter || character.isNumber
                if character == "{" || character == "[" || (isWord && !isInWord) { lines.append(line) }
                if character == ":" { lines.removeLast() }
                if character == "\n" { line += 1 }
                isInWord = isWord
            }
        }
        return lines
    }

    /// Each parameter is `NAME=VALUE`.
    static func inputs(_ parameters: [String]) -> StackInputs {
        StackInputs(
            partition: "aws",
            region: "eu-west-1",
            account: "111122223333",
            stackName: "shop",
            stackID: "id-1",
            parameters: parameters.map { text in
                let parts = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
                return StackInputs.Value(name: String(parts[0]), text: String(parts[1]))
            },
            exports: [StackInputs.Value(name: "shop-bus", text: "central")]
        )
    }

    static func bind(_ text: String, _ parameters: [String] = []) throws -> BoundTemplate {
        try StackTemplate(node(text)).bound(to: inputs(parameters))
    }

    static func mistakes(_ text: String, _ parameters: [String] = []) throws -> [String] {
        try mistakes(node(text), parameters)
    }

    static func mistakes(_ root: TemplateNode, _ parameters: [String] = []) -> [String] {
        do throws(TemplateErrors) {
            _ = try StackTemplate(root).bound(to: inputs(parameters))
            return []
        } catch {
            return error.errors.map(\.description)
        }
    }

    /// A template whose resource `R` has a value as its property `P`.
    static func around(_ value: String, sections: String = "") -> String {
        """
        {'Parameters': {'Stage': {'Type': 'String', 'Default': 'dev'}, 'Count': {'Type': 'Number', 'Default': 1}, \
        'Names': {'Type': 'CommaDelimitedList', 'Default': 'a, b ,c'}, \
        'Key': {'Type': 'String', 'NoEcho': true, 'Default': 'hunter,2'}, \
        'Pin': {'Type': 'Number', 'NoEcho': 'True', 'Default': 0}}, \
        'Mappings': {'Sizes': {'dev': {'Small': 5, 'All': ['x', 'y']}, 'hunter,2': {'Small': 7}}}, \
        'Conditions': {'No': {'Fn::Not': [{'Condition': 'Yes'}]}, 'Yes': {'Fn::Equals': [{'Ref': 'Stage'}, 'dev']}}, \
        \(sections) 'Resources': {'R': {'Type': 'T', 'Properties': {'P': \(value)}}, 'Q': {'Type': 'T'}, \
        'Off': {'Type': 'T', 'Condition': 'No'}}}
        """
    }

    /// The property `P`. With `exists`, references give their own spelling.
    static func evaluate(_ value: String, _ parameters: [String] = [], exists: Bool = true) throws -> StackValue? {
        let bound = try bind(around(value), parameters)
        guard let resource = bound.resources.first(where: { $0.logicalID == "R" }) else { return nil }
        let properties = try bound.evaluate(resource.properties) { reference in
            guard exists else { return nil }
            if reference.attribute == "List" { return .array(["l0", "l1"]) }
            return .string("\(reference.logicalID):\(reference.attribute ?? "ref")")
        }
        return properties["P"]
    }
}
