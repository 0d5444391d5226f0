using System.Net;
using System.Text;
using Fabric.Archive;
using Fabric.Kubernetes;
using Fabric.Lab;
using Fabric.Messages;

namespace Fabric.Cli.Tests;

/// <summary>Which node's history an agent may write and read, with the tokens of kube-apiserver and the chart's roles.</summary>
[Trait("Tier", "release")]
[Trait("Feature", "archive")]
public sealed class NodeIdentityTests
{
    [SkippableFact]
    public async Task An_agent_writes_only_its_own_history_and_reads_that_of_others_only_for_a_user()
    {
        Skip.If(LabKubernetes.Missing is not null, LabKubernetes.Missing);
        using var cluster = LabKubernetes.Start();
        cluster.Kubectl("create", "namespace", "fabric-system");
        foreach (var account in (string[])["fabric-node", "other"])
            cluster.Kubectl("create", "serviceaccount", "-n", "fabric-system", account);
        var target = new KubernetesTarget(Kubeconfig: LabHistoryAccess.Install(cluster, "127.0.0.1", isLocal: true));
        await using var api = Kubernetes.KubernetesApi.Open(target, TimeProvider.System);
        await using var server = await RunningServer.StartAsync(api: api);
        var (a, b) = (AddPod("a", "a"), AddPod("b", "b"));

        await UploadAsync("a", a);
        await UploadAsync("b", b);
        await MustRefuseAsync("b", a, "the agent of a may not write the history of b");
        await MustRefuseAsync("b", null, "an upload for b needs the token of its agent's pod");
        await MustRefuseAsync("deleted", null, "an upload for deleted needs the token");
        await MustRefuseAsync("a", "garbage", "the agent's token is not valid");
        await MustRefuseAsync("a", CreateToken("fabric-node", "a", "other"), "not valid for the audience fabric-history");
        await MustRefuseAsync("a", AddPod("stranger", "a", account: "other"), "not of an agent");
        Assert.Contains("refused an upload for b from 127.0.0.1: the agent of a may not write the history of b", server.Log);
        Assert.Equal(2, await server.Store.ListAsync(SegmentId.Folder, default).CountAsync());

        await MustReadOnlyForAUserAsync();

        // The token of a pod that has no node yet names none, as all tokens do before Kubernetes 1.30.
        var early = AddPod("c", "");
        var binding = Path.Combine(server.Folder, "binding.yaml");
        await File.WriteAllTextAsync(binding, "apiVersion: v1\nkind: Binding\nmetadata: {name: c, namespace: fabric-system}\ntarget: {name: c}");
        cluster.Kubectl("create", "-f", binding);
        await LabWait.UntilAsync(async () => (await HistoryServer.AgentPodObject.ListAsync(api, new("c"), default)).Length == 1, "the pod has its node");
        await UploadAsync("c", early);
        await MustRefuseAsync("a", early, "the token belongs to no agent's pod on a");

        cluster.Kill();
        server.Now += TimeSpan.FromHours(2);
        await UploadAsync("a", a);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await Assert.ThrowsAsync<ArchiveException>(() => UploadAsync("b", a))).Status);

        string AddPod(string name, string node, string account = "fabric-node")
        {
            cluster.Apply($$"""
                apiVersion: v1
                kind: Pod
                metadata: {name: {{name}}, namespace: fabric-system}
                spec: {nodeName: "{{node}}", serviceAccountName: {{account}}, containers: [{name: a, image: a}] }
                """);
            return CreateToken(account, name, "fabric-history");
        }

        string CreateToken(string account, string pod, string audience) =>
            cluster.Kubectl("create", "token", "-n", "fabric-system", account, $"--audience={audience}", "--bound-object-kind=Pod", $"--bound-object-name={pod}");

        async Task MustReadOnlyForAUserAsync()
        {
            var segmentOfB = $"{ArchiveRoutes.Segment}?key={RunningServer.SegmentAt(server.Now, "b").Id.Key}";
            string[] others = [segmentOfB, $"{ArchiveRoutes.Segments}?node=b", $"{ArchiveRoutes.Index}?prefix=pods/a/b"];
            await ReadAsync("b", b, segmentOfB);
            foreach (var path in others)
                await MustRefuseReadAsync("a", a, path, "only for a user");
            await MustRefuseReadAsync("b", a, segmentOfB, "the agent of a may not");
            await MustRefuseReadAsync(null, null, segmentOfB, "too old");
            Assert.DoesNotMatch(@"pods/|10\.244|fd00", Encoding.UTF8.GetString(await ReadAsync(null, null, $"{ArchiveRoutes.Position}?node=b")));

            // What kubectl fabric does.
            cluster.Kubectl("patch", "configmap", "-n", "fabric-system", ReadGrant.ConfigMap, "--type=merge", $"--patch={ReadGrant.Patch("a", server.Now)}");
            foreach (var path in others)
                await ReadAsync("a", a, path);
            await MustRefuseReadAsync("b", b, others[^1], "only for a user");
            await MustRefuseReadAsync("a", b, segmentOfB, "the agent of b may not");

            server.Now += ReadGrant.Lifetime;
            await MustRefuseReadAsync("a", a, segmentOfB, "only for a user");
            Assert.Empty(cluster.Kubectl("get", "configmap", "-n", "fabric-system", ReadGrant.ConfigMap, "-o", "jsonpath={.data}"));
            await server.Get<HistoryServer.ReadAuthorizer>().GrantAsync(new NodeName("a"), default);
            await ReadAsync("a", a, segmentOfB);
        }

        async Task<byte[]> ReadAsync(string? reader, string? token, string path)
        {
            await UseTokenAsync(token);
            using var connection = server.Connect(node: reader is null ? null : new NodeName(reader));
            return await connection.SendAsync(path, null, default);
        }

        async Task MustRefuseReadAsync(string? reader, string? token, string path, string reason) =>
            Assert.Contains(reason, (await Assert.ThrowsAsync<ArchiveException>(() => ReadAsync(reader, token, path))).Message, StringComparison.Ordinal);

        async Task UseTokenAsync(string? token)
        {
            var file = Path.Combine(server.Certificates.Agent, "token");
            File.Delete(file);
            if (token is not null)
                await File.WriteAllTextAsync(file, token);
        }

        async Task UploadAsync(string node, string? token)
        {
            await UseTokenAsync(token);
            await server.UploadAsync(RunningServer.SegmentAt(server.Now, node));
        }

        async Task MustRefuseAsync(string node, string? token, string reason)
        {
            var refusal = await Assert.ThrowsAsync<ArchiveException>(() => UploadAsync(node, token));
            Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
            Assert.Equal(HttpStatusCode.Forbidden, refusal.Status);
        }
    }
}
