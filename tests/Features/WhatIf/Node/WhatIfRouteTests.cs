using System.Net;
using System.Text.Json;
using Fabric.Messages;
using Fabric.WhatIf;

namespace Fabric.Node.Tests.WhatIf;

[Trait("Feature", "what-if")]
public sealed class WhatIfRouteTests
{
    [Theory]
    [InlineData("", "no JSON", "body", "must be policies as JSON")]
    [InlineData("", "", "delete", "there is no policy to test")]
    [InlineData("?file=x", "{}", "file", "there is no parameter 'file'")]
    [InlineData("", """{ "items": [{ "apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": { "name": "db" }, "spec": { "podSelector": 7 } }] }""",
        "spec.podSelector", "NetworkPolicy default/db: spec.podSelector is 7")]
    public async Task A_policy_that_can_not_be_tested_is_refused_with_what_is_wrong(string query, string body, string parameter, string message)
    {
        await using var admin = await RunningAdmin.StartAsync();
        using var client = AdminClient.Connect(admin.SocketPath);
        using var response = await client.PostAsync(WhatIfPaths.TestPolicies + query, new StringContent(body));

        var error = JsonSerializer.Deserialize(await response.Content.ReadAsStringAsync(), AdminJson.Default.AdminError)!;
        Assert.Equal((HttpStatusCode.BadRequest, parameter), (response.StatusCode, error.Parameter));
        Assert.Contains(message, error.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData("null")]
    [InlineData("{}")]
    [InlineData("""{"namespace": "shop", "objects": [null], "drained": [], "others": []}""")]
    public async Task A_body_that_is_no_change_is_refused(string body)
    {
        await using var admin = await RunningAdmin.StartAsync();
        using var client = AdminClient.Connect(admin.SocketPath);
        using var response = await client.PostAsync(WhatIfPaths.WhatIf, new StringContent(body));

        var error = JsonSerializer.Deserialize(await response.Content.ReadAsStringAsync(), AdminJson.Default.AdminError)!;
        Assert.Equal((HttpStatusCode.BadRequest, "body"), (response.StatusCode, error.Parameter));
    }
}
