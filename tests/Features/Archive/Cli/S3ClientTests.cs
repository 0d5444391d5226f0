using Amazon.Runtime;
using Fabric.Archive;
using Fabric.HistoryServer;

namespace Fabric.Cli.Tests;

/// <summary>Where the server gets its credentials, and what it does with a limited S3 server.</summary>
[Trait("Feature", "archive")]
public sealed class S3ClientTests : IAsyncLifetime
{
    private readonly string _tokenFile = Path.GetTempFileName();
    private AwsMock _aws = null!;

    public async Task InitializeAsync() => _aws = await AwsMock.StartAsync();

    public async Task DisposeAsync()
    {
        await _aws.DisposeAsync();
        File.Delete(_tokenFile);
    }

    [Theory]
    [InlineData("keys", "token", null, new[] { "GET /history own-key" })]
    [InlineData("keys with newlines", "token", null, new[] { "GET /history own-key" })]
    [InlineData("role", "token", null, new[] { "POST /sts token", "GET /history role-key" })]
    [InlineData("pod identity", "token", null, new[] { "GET /pod-identity token", "GET /history pod-key" })]
    [InlineData("role", "wrong", "no such role", new[] { "POST /sts wrong" })]
    [InlineData("none", "token", "S3 needs the environment variables", new string[0])]
    public async Task Credentials_come_from_the_environment_and_never_from_the_instance(string source, string token, string? error, string[] requests)
    {
        await File.WriteAllTextAsync(_tokenFile, token);
        Dictionary<string, string> environment = source switch
        {
            "keys" => new() { ["AWS_ACCESS_KEY_ID"] = "own-key", ["AWS_SECRET_ACCESS_KEY"] = "s" },
            "keys with newlines" => new() { ["AWS_ACCESS_KEY_ID"] = "own-key\n", ["AWS_SECRET_ACCESS_KEY"] = "s\r\n", ["AWS_SESSION_TOKEN"] = "t\n" },
            "role" => new() { ["AWS_ROLE_ARN"] = "arn:aws:iam::123456789012:role/history", ["AWS_WEB_IDENTITY_TOKEN_FILE"] = _tokenFile },
            "pod identity" => new() { ["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = $"{_aws.Url}/pod-identity", ["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"] = _tokenFile },
            _ => [],
        };
        // The mock stands in for the instance metadata service. In the mode auto, the SDK would also ask that for its region.
        (environment["AWS_EC2_METADATA_SERVICE_ENDPOINT"], environment["AWS_DEFAULTS_MODE"]) = (_aws.Url, "auto");

        var run = await ServerBinary.RunAsync(
            environment, [], "reindex", "--storage", "s3://history", "--s3-endpoint", _aws.Url, "--sts-endpoint", $"{_aws.Url}/sts");

        Assert.True(error is null ? run.ExitCode == 0 : run.ExitCode != 0 && run.Error.Contains(error, StringComparison.Ordinal), run.Error);
        Assert.Equal(requests, _aws.Requests.Distinct());
    }

    [Fact]
    public async Task An_endpoint_that_includes_the_bucket_is_named_as_the_cause()
    {
        using var store = new S3Store(new Uri("s3://history"), new Uri($"{_aws.Url}/history"), "us-east-1", new BasicAWSCredentials("key", "s"));

        var failure = await Assert.ThrowsAsync<ArchiveException>(() => store.ListFoldersAsync("segments/", default));

        Assert.EndsWith("remove the bucket's name from the endpoint's URL", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_server_without_DeleteObjects_gets_single_deletions()
    {
        using var store = new S3Store(new Uri("s3://history"), new Uri(_aws.Url), "us-east-1", new BasicAWSCredentials("key", "s"));

        await store.DeleteAsync(["a"], default);
        await store.DeleteAsync(["missing"], default);

        Assert.Equal(["POST /history key", "DELETE /history/a key", "DELETE /history/missing key"], _aws.Requests);
    }
}
