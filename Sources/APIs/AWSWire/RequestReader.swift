import EventModel
import SansIO

/// Reads the operation and the members out of a request, in the protocol of its route.
struct RequestReader {
    /// What a request asks for.
    struct Reading {
        let operation: NamedOperation
        let input: JSONObject
        /// Runs the call in place of the operation, if ``ServiceOperation/readBody`` has read it.
        let run: APIOperation?

        init(_ operation: NamedOperation, _ input: JSONObject, run: APIOperation? = nil) {
            self.operation = operation
            self.input = input
            self.run = run
        }
    }

    var request: HTTPRequest
    var service: ServedService
    let work: WorkBudget

    func read(_ wire: WireProtocol) throws(AWSError) -> Reading {
        switch wire {
        case .json: return try readJSON()
        case .query(let query): return try readQuery(query)
        case .restJSON: return try readREST()
        case .cbor: return try readCBOR()
        case .foreign: throw unknown("\(request.method) \(request.path)")
        }
    }

    private func readJSON() throws(AWSError) -> Reading {
        let header = request.header("x-amz-target") ?? ""
        let target = header.utf8.span
        let dot = target.end(at: UInt8(ascii: "."), in: target.indices)
        guard dot < target.count else { throw AWSError(.unknownOperation, "The request has no X-Amz-Target header.") }
        let name = String(decoding: target.extracting(droppingFirst: dot + 1))
        guard let called = service.operations[name] else { throw unknown(name) }
        let prepared = request.prepared
        if let input = prepared?.input { return Reading(called, input) }
        if let run = called.operation.readBody?(request.body, prepared?.parsed) {
            return Reading(called, JSONObject(), run: run)
        }
        return Reading(called, try body())
    }

    private func readQuery(_ query: QueryProtocol) throws(AWSError) -> Reading {
        let form = request.body.isEmpty ? request.query : request.body[...]
        let fields = try FormField.parse(form, limit: query.maximumFields)
        let name = fields.last { $0.name == "Action" }?.value ?? ""
        if CombiningMarks.exceedLimit(in: name) { throw .excessMarks(inField: "Action") }
        if service.model.operations[name] == nil || query.rootOnlyActions.contains(name), query.isResource(request.path)
        {
            guard !name.isEmpty else { throw QueryProtocol.missingAction }
            throw AWSError(.invalidAction, "The action \(name) is not valid for this endpoint.")
        }
        guard let operation = service.model.operations[name] else {
            throw AWSError(.invalidAction, "The action \(name) is not valid for this web service.")
        }
        var input = try QueryReader.members(fields, operation.input)
        if let member = query.pathMember, input[member] == nil, request.path != "/" {
            input[member] = .string(String(request.path))
        }
        return Reading(NamedOperation(name: name, operation: operation), input)
    }

    /// Reads `/service/NAME/operation/OPERATION` with a map as the body.
    private func readCBOR() throws(AWSError) -> Reading {
        let name: String = request.rpcNames?.operation ?? ""
        guard let called = service.operations[name] else { throw unknown(name) }
        guard !request.body.isEmpty else { return Reading(called, JSONObject()) }
        do throws(CBORReader.Fault) {
            if let input = try CBORReader.value(request.body, work: work).object { return Reading(called, input) }
        } catch {
            throw AWSError(.serialization, "The request body cannot be read: \(error.text), at byte \(error.offset).")
        }
        throw AWSError(.serialization, "The request body is no map.")
    }

    private func readREST() throws(AWSError) -> Reading {
        guard let (found, parts) = service.paths.find(request.method, request.path), let rest = found.operation.rest
        else {
            throw unknown("\(request.method) \(request.path)")
        }
        var input = if let form = rest.payload { try payload(form) } else { try body() }
        for (name, part) in zip(rest.pathMembers, parts) {
            guard let text = String(validating: PercentEncoding.decode(Array(part.utf8)[...]), as: UTF8.self) else {
                throw AWSError(.serialization, "The part \(part) of the path is not valid UTF-8.")
            }
            input[name] = .string(text)
        }
        let fields = try FormField.parse(request.query, limit: 200, plusIsSpace: false)
        for member in rest.query {
            let values = fields.filter { $0.name == member.wireName }.map(\.value)
            if let value = member.shape.value(values) { input[member.name] = value }
        }
        for member in rest.headers {
            let values = request.headers.filter { $0.name == member.wireName }.map(\.value)
            if let value = member.shape.value(values) { input[member.name] = value }
        }
        return Reading(found, input)
    }

    /// The whole body as one member.
    private func payload(_ form: RESTPayload) throws(AWSError) -> JSONObject {
        guard let members = form.members(of: request.body, allowsBinary: form.acceptsBinary) else {
            throw AWSError(.serialization, "The request body is not valid UTF-8.")
        }
        return members
    }

    /// The members in a JSON body; none without a body.
    private func body() throws(AWSError) -> JSONObject {
        guard !request.body.isEmpty else { return JSONObject() }
        if let upload = request.prepared?.parsed as? UploadInput { return try upload.fields.get() }
        // A shorter body may have been parsed on an I/O loop, and must cost the same either way.
        if request.body.count > CallPreparer.maximumParsedBytes { try work.require(valuesOf: request.body) }
        do throws(JSONError) {
            guard let object = try JSONValue(parsing: request.body).object else {
                throw JSONError(.unexpectedCharacter, at: 0)
            }
            return object
        } catch {
            throw AWSError(.serialization, "The request body is not a JSON object: \(error).")
        }
    }

    private func unknown(_ name: String) -> AWSError {
        AWSError(.unknownOperation, "Busbar does not have the operation \(name) of \(service.model.name).")
    }
}
