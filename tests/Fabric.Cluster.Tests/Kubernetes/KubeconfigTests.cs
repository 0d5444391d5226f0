using System.Text.Json.Nodes;
using Fabric.Kubernetes;
using Microsoft.Extensions.Time.Testing;

namespace Fabric.Cluster.Tests;

/// <summary>The forms of a kubeconfig and of the proxy variables that kubectl accepts, and the errors for others.</summary>
public sealed class KubeconfigTests : IDisposable
{
    private const string Exec = "apiVersion: client.authentication.k8s.io/v1";

    private readonly string _folder = Directory.CreateTempSubdirectory("fab-t-kubeconfig-").FullName;
    private readonly ScriptedServer _server = new([.. Enumerable.Repeat(ScriptedServer.Answer("200 OK", """{"metadata":{}}"""), 3)]);
    private readonly FakeTimeProvider _time = new(new DateTimeOffset(2030, 1, 1, 0, 0, 0, TimeSpan.Zero));

    public void Dispose()
    {
        _server.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Theory]
    [InlineData("*one", "Bearer first")]
    [InlineData("{<<: *one}", "Bearer first")]
    [InlineData("{<<: [*two,*one]}", "Bearer second")]
    [InlineData("{<<: *one, token: own}", "Bearer own")]
    [InlineData("{token: own, <<: *one}", "Bearer first")]
    [InlineData("{<<: {<<: *two}}", "Bearer second")]
    [InlineData("{token: *text, exec: null}", "Bearer second")]
    [InlineData("{token: static, exec: {command: missing}}", "Bearer static")]
    [InlineData("{auth-provider: {name: oidc, config: {id-token: jwt}}}", "Bearer jwt")]
    [InlineData("{username: a, password: b}", "Basic YTpi")]
    [InlineData("{as: jo, as-uid: '7'}", "Impersonate-Uid: 7\r\nImpersonate-User: jo")]
    [InlineData("{as: jo, as-groups: [a, b]}", "Impersonate-Group: a\r\nImpersonate-Group: b")]
    [InlineData("{as: jo, as-user-extra: {a.io/b: [c, d]}}", "Impersonate-Extra-a.io%2Fb: c\r\nImpersonate-Extra-a.io%2Fb: d")]
    public async Task The_user_decides_the_headers(string user, string expected)
    {
        using var api = Open(user);
        Assert.Contains($"{expected}\r\n", await RequestAsync(api), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("server: 'URL/k8s/c1'", "/k8s/c1")]
    [InlineData("server: 'URL/k8s/c1/'", "/k8s/c1")]
    [InlineData("server: 'URL', proxy-url: 'URL'", "URL")]
    public async Task The_cluster_decides_the_target(string cluster, string prefix)
    {
        using var api = Open("{}", cluster);
        Assert.StartsWith($"GET {WithUrl(prefix)}/api/v1/nodes/a ", await RequestAsync(api), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_plugin_gets_its_arguments_and_the_cluster_and_runs_again_when_its_token_expires()
    {
        var (plugin, calls) = (Path.Combine(_folder, "plugin"), Path.Combine(_folder, "all calls"));
        await File.WriteAllTextAsync(plugin, """
            #!/bin/sh
            echo "$KUBERNETES_EXEC_INFO" >>"$1"
            printf '{"apiVersion":"client.authentication.k8s.io/v1","status":{"token":"%s","expirationTimestamp":"2030-01-01T01:00:00Z"}}' "$P$(wc -l <"$1")"
            """);
        File.SetUnixFileMode(plugin, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        using var api = Open($$"""{exec: { {{Exec}}, command: ./plugin, args: ['{{calls}}'], env: [{name: P, value: t}], provideClusterInfo: true} }""",
            "server: 'URL', extensions: [{name: client.authentication.k8s.io/exec, extension: {audience: x}}]");

        await RequestAsync(api);
        Assert.Contains("Bearer t1", await RequestAsync(api), StringComparison.Ordinal);
        var info = JsonNode.Parse(await File.ReadAllTextAsync(calls))!;
        var cluster = info["spec"]!["cluster"]!;
        Assert.Equal($"ExecCredential false {_server.Url} x",
            $"{info["kind"]} {info["spec"]!["interactive"]} {cluster["server"]} {cluster["config"]!["audience"]}");
        _time.Advance(TimeSpan.FromHours(1));
        Assert.Contains("Bearer t2", await RequestAsync(api), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("[]", "line 5: user must be a mapping")]
    [InlineData("{token: [a]}", "token must be a string")]
    [InlineData("{<<: a}", "<< must be followed by a mapping")]
    [InlineData("{token: \"a\\nb\"}", "the token contains a line break")]
    [InlineData("{as: \"a\\r\\nb\"}", "Impersonate-User contains a line break")]
    [InlineData("{as-groups: [a]}", "need a user name")]
    [InlineData("{client-key-data: YQ==}", "it needs both")]
    [InlineData("{client-key-data: YQ==, client-certificate-data: YQ==}", "can't be used")]
    [InlineData("{auth-provider: {name: gcp}}", "use a credential plugin")]
    [InlineData("{exec: {" + Exec + ", command: ./missing, installHint: Install it}}", "No such file or directory. Install it")]
    [InlineData("{exec: {" + Exec + ", command: 'false'}}", "failed with exit code 1")]
    [InlineData("{exec: {" + Exec + ", command: cat}}", "did not print an ExecCredential")]
    [InlineData("{exec: {" + Exec + ", command: head, args: [-c2M, /dev/zero]}}", "printed more than 1 MiB")]
    [InlineData("{exec: {" + Exec + ", command: cat, interactiveMode: Always}}", "needs a terminal")]
    [InlineData("{}", "must be a URL such as", "server: 'ftp://a'")]
    [InlineData("{}", "proxy-url must be a URL", "server: 'URL', proxy-url: 'ftp://a'")]
    public void An_error_names_the_file_and_the_problem(string user, string expected, string cluster = "server: 'URL'")
    {
        var message = Assert.Throws<KubernetesException>(() => Open(user, cluster)).Message;
        Assert.Contains(_folder, message, StringComparison.Ordinal);
        Assert.Contains(expected, message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("192.0.2.7", "a, 192.0.2.0/24", true)]
    [InlineData("192.0.2.7", "192.0.2.1/24", true)]
    [InlineData("192.0.2.7", "192.0.2.8/29,::/0,.7,192.0.2.7:443", false)]
    [InlineData("192.0.2.7", "192.0.2.7:6443", true)]
    [InlineData("[2001:db8::7]", "2001:db8::/64", true)]
    [InlineData("[2001:db8::7]", "2001:DB8:0::7", true)]
    [InlineData("[2001:db8::7]", "[2001:db8::7]:443,0.0.0.0/0", false)]
    [InlineData("api.k.test", "K.test:6443", true)]
    [InlineData("api.k.test", "*.k.test", true)]
    [InlineData("api.k.test", ".api.k.test,pi.k.test,k.test:443", false)]
    [InlineData("api.k.test", "*", true)]
    [InlineData("localhost", "", true)]
    public void NO_PROXY_excludes_what_it_does_for_kubectl(string host, string exclusions, bool isDirect)
    {
        var environment = new Dictionary<string, string> { ["https_proxy"] = "jo:secret@proxy.test:3128", ["NO_PROXY"] = exclusions };
        var proxy = ApiProxy.For(new Uri($"https://{host}:6443"), null, environment.GetValueOrDefault);
        Assert.Equal(isDirect ? null : "http://proxy.test:3128/", proxy?.Address!.ToString());
    }

    private string WithUrl(string text) => text.Replace("URL", _server.Url, StringComparison.Ordinal);

    private async Task<string> RequestAsync(Fabric.Kubernetes.KubernetesApi api)
    {
        await api.GetAsync(NodeObject.Resource, null, "a", default);
        return _server.Requests.Last();
    }

    private Fabric.Kubernetes.KubernetesApi Open(string user, string cluster = "server: 'URL'")
    {
        var file = Path.Combine(_folder, "kubeconfig");
        File.WriteAllText(file, $$"""
            current-context: c
            preferences: {a: &one {token: first}, b: &two {token: &text second} }
            clusters: [{name: c, cluster: { {{WithUrl(cluster)}} } }]
            contexts: [{name: c, context: {cluster: c, user: u} }]
            users: [{name: u, user: {{user}}}]
            """);
        return Fabric.Kubernetes.KubernetesApi.Open(new KubernetesTarget(Kubeconfig: file), _time);
    }
}
