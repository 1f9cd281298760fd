import InputFiles
import TemplateTree

/// Reads the files of stacks. A pipeline has nobody at a terminal, so nothing is waited for.
enum StackFile {
    static func text(at path: String, maximumBytes: Int) throws(TemplateError) -> String {
        let bytes: [UInt8] = try bytes(at: path, maximumBytes: maximumBytes)
        do { return try InputText.decode(bytes) } catch { throw unreadable(error) }
    }

    static func bytes(at path: String, maximumBytes: Int) throws(TemplateError) -> [UInt8] {
        do { return try InputFile.bytes(at: path, limit: InputFile.Limit(bytes: maximumBytes), waits: false) } catch {
            throw unreadable(error)
        }
    }

    private static func unreadable(_ failure: InputFailure) -> TemplateError {
        TemplateError(line: nil, "it cannot be read: \(failure)")
    }
}
