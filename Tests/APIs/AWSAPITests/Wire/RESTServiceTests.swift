import EventModel
import SansIO
import Testing

@testable import AWSWire

/// A service that speaks REST-JSON and answers with what it was asked (spec: control §1.4, §5.2).
private final class Timetable: APIService {
    var model: ServiceModel {
        let failing = ServiceOperation(rest: RESTBinding("PUT", "/schedules/{Name}")) { _, answer in
            let kind = AWSErrorKind("com.amazonaws.scheduler#ConflictException", status: 409)
            answer(.failure(AWSError(kind, "Schedule s already exists.")))
        }
        return ServiceModel(
            name: "timetable",
            signingName: "scheduler",
            protocols: [.restJSON()],
            operations: [
                "CreateSchedule": echo(
                    RESTBinding(
                        "POST",
                        "/schedules/{Name}",
                        headers: [
                            WireMember("Owner", as: "x-amz-owner"), WireMember("Rank", as: "x-amz-rank", .literal),
                        ],
                        status: 201
                    )
                ),
                "ListSchedules": echo(
                    RESTBinding(
                        "GET",
                        "/schedules",
                        query: [WireMember("GroupName", as: "ScheduleGroup"), WireMember("MaxResults", .literal)]
                    )
                ),
                "UpdateSchedule": failing,
                "DeleteSchedule": ServiceOperation(rest: RESTBinding("DELETE", "/schedules/{Name}", status: 204)) {
                    $1(.success(nil))
                },
                "UntagResource": echo(
                    RESTBinding("DELETE", "/tags/{ResourceArn}", query: [WireMember("TagKeys", .list(.text))])
                ),
                "GetRun": echo(RESTBinding("GET", "/schedules/{Name}/runs/{Run}")),
            ]
        )
    }

    private func echo(_ rest: RESTBinding) -> ServiceOperation {
        ServiceOperation(rest: rest) { call, answer in answer(.success(call.input)) }
    }
}

@Suite struct RESTServiceTests {
    private let scene = APIScene()

    init() {
        scene.front.serve(Timetable())
    }

    private func call(
        _ method: String,
        _ target: String,
        _ body: String = "",
        _ headers: [HTTPField] = []
    ) -> APIScene.Answer {
        var request = scene.plain("", body)
        request.method = method
        request.target = target
        request.headers.removeAll { $0.name == "x-amz-target" || $0.name == "content-type" }
        if !body.isEmpty { request.headers.append(HTTPField("content-type", "application/json")) }
        request.headers += headers
        return scene.call(scene.signed(request, service: "scheduler"))
    }

    @Test func membersComeFromAllPlaces() {
        let created = call(
            "POST",
            "/schedules/a%20b%2Bc+d",
            #"{"State":"ENABLED","Name":"other"}"#,
            [HTTPField("x-amz-owner", "me"), HTTPField("x-amz-rank", "3")]
        )
        #expect(created.status == 201)
        #expect(created.headers.contains(HTTPField("content-type", "application/json")))
        #expect(created.text == #"{"State":"ENABLED","Name":"a b+c+d","Owner":"me","Rank":3}"#)
        #expect(call("GET", "/schedules?ScheduleGroup=g&MaxResults=5&x=1").text == #"{"GroupName":"g","MaxResults":5}"#)
        #expect(call("GET", "/schedules").text == "{}")
        #expect(call("GET", "/schedules/s/runs/2").text == #"{"Name":"s","Run":"2"}"#)
        #expect(
            call("DELETE", "/tags/arn%3Aaws%3Ascheduler%3Ar%3Aa%3Aschedule-group%2Fg?TagKeys=a&TagKeys=b%20c").text
                == #"{"ResourceArn":"arn:aws:scheduler:r:a:schedule-group/g","TagKeys":["a","b c"]}"#
        )
    }

    @Test func statusesBelongToOperations() {
        let deleted = call("DELETE", "/schedules/s")
        #expect(deleted.status == 204)
        #expect(deleted.text == "")
        let refused = call("PUT", "/schedules/s", "{}")
        #expect(refused.status == 409)
        #expect(refused.text == #"{"Message":"Schedule s already exists."}"#)
        #expect(refused.headers.contains(HTTPField("x-amzn-errortype", "ConflictException")))
    }

    @Test(arguments: [
        ("GET", "/", ""), ("GET", "/schedules/s/runs", ""), ("PATCH", "/schedules/s", ""), ("GET", "/schedules/..", ""),
        ("DELETE", "/schedules/.", ""), ("DELETE", "/schedules/s/../s", ""),
        ("GET", "/" + String(repeating: "schedules/", count: 5_000), ""),
    ])
    func unknownPathsAreNamed(method: String, path: String, body: String) {
        let answer = call(method, path, body)
        #expect(answer.status == 400)
        #expect(answer.headers.contains(HTTPField("x-amzn-errortype", "UnknownOperationException")))
        #expect(answer.body["Message"]?.string == "Busbar does not have the operation \(method) \(path) of timetable.")
    }

    @Test func badInputIsRefused() {
        let body = call("POST", "/schedules/s", "[1]")
        #expect(body.headers.contains(HTTPField("x-amzn-errortype", "SerializationException")))
        #expect(
            call("POST", "/schedules/%FF", "{}").body["Message"]?.string
                == "The part %FF of the path is not valid UTF-8."
        )
        #expect(
            call("GET", "/schedules?ScheduleGroup=%FF").body["Message"]?.string
                == "The value of the field ScheduleGroup is not valid UTF-8."
        )
        let form = scene.form("Action=ListSchedules", service: "scheduler")
        #expect(form.text.contains("<Message>The service timetable does not speak the query protocol.</Message>"))
    }
}
