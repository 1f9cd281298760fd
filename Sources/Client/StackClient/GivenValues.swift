import EventModel
import SansIO
import Stacks
import TemplateTree

/// The parameters and tags that the user gives. A later file overrides an earlier one, and options override files.
///
/// No message repeats a value, or a word that may be one.
struct GivenValues {
    struct Parameter: Equatable {
        @TextKey var key: String
        var text: String
        /// Whether it has come in one of the ways for secrets.
        var isHidden: Bool = false
    }

    private struct Assignment {
        var key: String
        var text: String
    }

    private static let maximumValueBytes: Int = 64 << 10

    private(set) var parameters: [Parameter] = []
    /// Nil if the user says nothing about tags.
    private(set) var tags: [StackTag]?
    /// The files that the values come from.
    private(set) var files: [String] = []

    init(_ options: ProjectOptions, environment: [String: String]) throws(StackFailure) {
        for list in options.parameterLists {
            let file: String = list.hasBytePrefix("file://") ? String(list.dropFirst("file://".count)) : list
            do { try read(try TemplateDocument.read(file)) } catch { throw StackFailure([error], in: file) }
            files.append(file)
        }
        files += options.parameterFiles.compactMap { Self.assignment($0)?.text }
        var named: Set<TextKey> = []
        for parameter in try Self.parameters(in: options, environment: environment) {
            guard named.insert(TextKey(parameter.key)).inserted else {
                throw StackFailure("The parameter \(parameter.key) is given twice: remove one of the options.")
            }
            set(parameter)
        }
        for tag in try Self.assignments(options.tags, of: "--tag KEY=VALUE") { setTag(tag) }
        guard options.removesTags else { return }
        guard tags == nil else {
            throw StackFailure("--no-tags removes all tags, and tags are given: use only one of both.")
        }
        tags = []
    }

    private static func parameters(in options: ProjectOptions, environment: [String: String]) throws(StackFailure)
        -> [Parameter]
    {
        var found: [Parameter] = try assignments(options.parameters, of: "--parameter KEY=VALUE").map {
            Parameter(key: $0.key, text: $0.text)
        }
        for given in try assignments(options.parameterFiles, of: "--parameter-file KEY=FILE") {
            var text: String
            do { text = try StackFile.text(at: given.text, maximumBytes: maximumValueBytes) } catch {
                throw StackFailure("The file for the parameter \(given.key) cannot be used: \(error)")
            }
            while text.unicodeScalars.last == "\n" { text.unicodeScalars.removeLast() }
            guard !text.isEmpty else {
                throw StackFailure("The file for the parameter \(given.key) is empty: write the value into it.")
            }
            found.append(Parameter(key: given.key, text: text, isHidden: true))
        }
        for given in try assignments(options.parameterVariables, of: "--parameter-env KEY=VARIABLE") {
            // CI systems pass a secret that does not exist as an empty variable.
            guard let text = environment[given.text], !text.isEmpty else {
                throw StackFailure(
                    "The variable for the parameter \(given.key) is not set or empty: export it, and give its name without a $."
                )
            }
            found.append(Parameter(key: given.key, text: text, isHidden: true))
        }
        return found
    }

    /// The value is everything behind the first `=`, with its spaces, commas and quotes.
    private static func assignments(_ words: [String], of form: String) throws(StackFailure) -> [Assignment] {
        var found: [Assignment] = []
        for word in words {
            guard let assignment = assignment(word) else {
                throw StackFailure("An option lacks its key: write \(form).")
            }
            found.append(assignment)
        }
        return found
    }

    private static func assignment(_ word: String) -> Assignment? {
        let bytes: [UInt8] = Array(word.utf8)
        guard let sign = bytes.firstIndex(of: UInt8(ascii: "=")), sign > 0 else { return nil }
        return Assignment(
            key: String(decoding: bytes[..<sign], as: UTF8.self),
            text: String(decoding: bytes[(sign + 1)...], as: UTF8.self)
        )
    }

    private mutating func set(_ parameter: Parameter) {
        parameters.removeAll { TextKey($0.key) == TextKey(parameter.key) }
        parameters.append(parameter)
    }

    private mutating func setTag(_ tag: Assignment) {
        tags = (tags ?? []).filter { TextKey($0.key) != TextKey(tag.key) } + [StackTag(key: tag.key, value: tag.text)]
    }

    /// Reads the forms of the `aws` command and of CodePipeline, or a plain mapping.
    private mutating func read(_ root: TemplateNode) throws(TemplateError) {
        if let stacks = root["Stacks"]?.list, stacks.contains(where: { $0["StackName"] != nil }) {
            guard stacks.count == 1 else {
                throw root.error("this describes several stacks: give describe-stacks a --stack-name")
            }
            return try read(stacks[0]["Parameters"] ?? TemplateNode(line: root.line, .list([])))
        }
        guard let sections = root.members, sections.contains(where: Self.isSection) else {
            for given in try Self.entries(of: root) { set(Parameter(key: given.key, text: given.text)) }
            return
        }
        for section in sections {
            switch section.key {
            case "Parameters", "parameters":
                for given in try Self.entries(of: section.value) { set(Parameter(key: given.key, text: given.text)) }
            case "Tags", "tags":
                for given in try Self.entries(of: section.value) { setTag(given) }
            default: throw section.value.error("beside Parameters, a file can only have Tags: remove this section")
            }
        }
    }

    private static func isSection(_ member: TemplateNode.Member) -> Bool {
        guard member.key == "Parameters" || member.key == "parameters" else { return false }
        return member.value.members != nil || member.value.list?.contains { $0.members != nil } == true
    }

    private static func entries(of node: TemplateNode) throws(TemplateError) -> [Assignment] {
        let forms: String = "write KEY: VALUE on each line, or a list of ParameterKey and ParameterValue"
        guard node.members != nil || node.list != nil else {
            throw node.error("this is no list of parameters: \(forms)")
        }
        guard node.children.count <= 1_000 else {
            throw node.error("there are more than 1,000 entries: name a file of parameters")
        }
        var list: MemberList = MemberList()
        for member in node.members ?? [] { try list.append(member.key, member.value) }
        for element in node.list ?? [] {
            if let given = element.text.flatMap({ assignment($0) }) {
                try list.append(given.key, TemplateNode(.string(given.text), line: element.line))
                continue
            }
            // Beside `ResolvedValue`, `ParameterValue` is a key in Systems Manager.
            let resolved: TemplateNode? = element["ResolvedValue"].flatMap { $0.text?.isEmpty == false ? $0 : nil }
            let value: TemplateNode? = resolved ?? element["ParameterValue"] ?? element["Value"]
            // A stack keeps the value of a parameter that is not given.
            if element["UsePreviousValue"]?.text?.lowercased() == "true" {
                if (value?.text ?? "").isEmpty, value?.children.isEmpty != false { continue }
                throw element.error("this entry has both a value and UsePreviousValue: remove one of them")
            }
            guard let value, let key = (element["ParameterKey"] ?? element["Key"])?.text else {
                throw element.error("this entry lacks its key or its value: \(forms)")
            }
            try list.append(key, value)
        }
        var found: [Assignment] = []
        for member in list.members { found.append(Assignment(key: member.key, text: try text(of: member.value))) }
        return found
    }

    /// A list becomes the text of a `CommaDelimitedList`.
    private static func text(of value: TemplateNode) throws(TemplateError) -> String {
        if let text = value.text { return text }
        let parts: [String] = value.children.compactMap(\.text).filter { !$0.utf8.contains(UInt8(ascii: ",")) }
        guard parts.count == value.list?.count else {
            throw value.error("a value must be a text, or a list of texts without commas: put it in quotes")
        }
        return parts.joined(separator: ",")
    }
}
