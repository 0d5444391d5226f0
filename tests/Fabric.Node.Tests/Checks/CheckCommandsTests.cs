using Fabric.Node.Checks;

namespace Fabric.Node.Tests;

public sealed class CheckCommandsTests
{
    [Theory]
    [InlineData("--node-address")]
    [InlineData("--peer-address")]
    public void An_invalid_address_is_an_error_that_names_it(string option)
    {
        var parsed = new CheckCommands("0.1.0", TimeProvider.System).CreateCheck().Parse([option, "192.0.2.1", option, "z"]);

        Assert.Equal($"{option}: 'z' is not an IP address", Assert.Single(parsed.Errors).Message);
    }
}
