import EventModel
import SansIO
import StackCalls
import StackTemplates
import TemplateTree

/// The property `Code`. A template gives a path or source text; a spec has only `{"Sha256": DIGEST}`.
enum CodeProperty {
    static let digestField: String = "Sha256"
    /// The code of the failure of a rollback that cannot get the former code.
    static let unavailable: String = "CodeUnavailable"

    /// Packs the code of a function's properties, and returns them with its digest.
    static func packing(_ function: StackValue, at site: ResourceSite) throws(TemplateError) -> StackValue {
        guard let code = function["Code"], code.content != .unknown else { return function }
        var digest: StackValue = StackValue(line: code.line, .unknown)
        if let archive = try archive(of: code, runtime: function["Runtime"], at: site) {
            site.archives.keep(archive)
            // An unsalted digest would let its readers guess a secret in the source.
            digest = StackValue(line: code.line, .scalar(.string(archive.sha256)), isSecret: code.containsSecret)
        }
        let members: [StackValue.Member] = [StackValue.Member(key: digestField, value: digest)]
        return function.setting("Code", to: StackValue(line: code.line, .mapping(members)))
    }

    /// Nil while a part is unknown.
    private static func archive(of code: StackValue, runtime: StackValue?, at site: ResourceSite) throws(TemplateError)
        -> CodeArchive?
    {
        if let path = code.text {
            guard !code.isSecret else { throw code.error("the path of Code cannot be a secret") }
            do throws(TemplateError) {
                return try site.code.archive(at: path)
            } catch {
                throw TemplateError(line: error.line ?? code.line, error.message)
            }
        }
        let given: [StackValue.Member] = (code.members ?? []).filter { !$0.value.isNull }
        guard given.count == 1, let source = code["ZipFile"], source.text != nil || source.content == .unknown else {
            throw code.error(
                "Code must be the path of a local folder or zip, or have source text in ZipFile. "
                    + "Busbar cannot take code from S3 or from an image"
            )
        }
        guard let text = source.text, let name = runtime?.text else { return nil }
        guard name.hasBytePrefix("python") || name.hasBytePrefix("nodejs") else {
            throw source.error("ZipFile needs a runtime of Python or Node.js")
        }
        return try site.code.archive(ofFile: name.hasBytePrefix("python") ? "index.py" : "index.js", containing: text)
    }

    /// The zip with a digest: from this command, or else from a published version of the function. Nil if neither has it.
    static func archive(_ digest: String, of function: String, at site: ResourceSite) throws(CallFailure)
        -> CodeArchive?
    {
        if let known = site.archives[digest] { return known }
        let versions: [JSONObject] = try site.versions(ofFunction: function)
        guard let version = versions.last(where: { $0["CodeSha256"] == .string(digest) }) else { return nil }
        return try download(version, at: site)
    }

    /// Downloads the code that is about to be replaced, for a rollback.
    static func keep(_ digest: String, of function: String, at site: ResourceSite) throws(CallFailure) {
        guard site.archives[digest] == nil else { return }
        let input: JSONObject = ["FunctionName": .string(function)]
        let latest: JSONObject = try site.caller.call(.lambda, "GetFunctionConfiguration", input)
        if let archive = try download(latest, at: site) { site.archives.keep(archive) }
    }

    /// Nil for a caller without `lambda:RunFunction`. Such a caller may deploy, and learns of the lack if a rollback needs the code.
    private static func download(_ version: JSONObject, at site: ResourceSite) throws(CallFailure) -> CodeArchive? {
        var input: JSONObject = version.selecting(["FunctionName", "Version", "CodeSha256"])
        var bytes: [UInt8] = []
        var index: Int = 0
        while bytes.count < version["CodeSize"]?.integer ?? 0 {
            input["Part"] = .integer(index)
            let output: JSONObject
            do throws(CallFailure) {
                output = try site.caller.call(.lambda, "GetCodePart", input)
            } catch {
                guard error.kind == .denied else { throw error }
                return nil
            }
            let text: String = try output.requiredText("Bytes")
            guard let part = Base64.decode(text.utf8.span), !part.isEmpty else {
                throw CallFailure(.uncertain, "GetCodePart returns no code.")
            }
            bytes += part
            index += 1
        }
        return CodeArchive(bytes: bytes, sha256: try version.requiredText("CodeSha256"))
    }
}
