using System.Net;
using System.Text.Json;
using Fabric.Messages;
using Fabric.WhatIf;

namespace Fabric.Node.Tests.WhatIf;

[Trait("Feature", "what-if")]
public sealed class WhatIfRouteTests
{
    [Theory]
    [InlineData("")]
    [InlineData("no JSON")]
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
