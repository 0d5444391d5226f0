using Amazon;
using Amazon.Runtime;
using Amazon.Runtime.SharedInterfaces;
using Amazon.SecurityToken;
using Fabric.CommandLine;

namespace Fabric.HistoryServer;

/// <summary>Finds the bucket's credentials in the environment. The SDK's own search ends at the instance metadata service, with the node's role.</summary>
internal static class S3Credentials
{
    /// <param name="stsEndpoint">Where a service account's token is exchanged; null for Amazon's.</param>
    /// <exception cref="CommandException">There are none.</exception>
    public static AWSCredentials FromEnvironment(Uri? stsEndpoint, string region)
    {
        // The SDK also asks that service for other settings, such as a default region.
        Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");
        try
        {
            if (Variable("AWS_ACCESS_KEY_ID") is { } id && Variable("AWS_SECRET_ACCESS_KEY") is { } key)
                return Variable("AWS_SESSION_TOKEN") is { } token ? new SessionAWSCredentials(id, key, token) : new BasicAWSCredentials(id, key);
            if (Variable("AWS_WEB_IDENTITY_TOKEN_FILE") is { } tokenFile && Variable("AWS_ROLE_ARN") is { } role)
                return new WebIdentity(Path.GetFullPath(tokenFile), role, stsEndpoint, region);
            if (Variable("AWS_CONTAINER_CREDENTIALS_FULL_URI") is not null)
                return new GenericContainerCredentials();
        }
        catch (Exception e) when (e is AmazonClientException or ArgumentException or InvalidOperationException or UriFormatException)
        {
            throw new CommandException(ExitCode.Usage, $"the environment's S3 credentials are invalid: {e.Message}", e);
        }

        throw new CommandException(ExitCode.Usage, "S3 needs the environment variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or "
            + "AWS_ROLE_ARN and AWS_WEB_IDENTITY_TOKEN_FILE, or those of EKS Pod Identity. With Helm, set history.s3.secretName or history.s3.roleArn");
    }

    /// <param name="endpoint">Null for Amazon's in that region.</param>
    public static void SetEndpoint(this ClientConfig config, Uri? endpoint, string region)
    {
        if (endpoint is null)
            config.RegionEndpoint = RegionEndpoint.GetBySystemName(region);
        else
            (config.ServiceURL, config.AuthenticationRegion) = ($"{endpoint}", region);
    }

    /// <remarks>A Secret that was made with echo or from a file ends with a newline.</remarks>
    private static string? Variable(string name) => Environment.GetEnvironmentVariable(name)?.Trim() is { Length: > 0 } value ? value : null;

    /// <summary>Exchanges the token for temporary keys, and again with the file's current token before those expire.</summary>
    private sealed class WebIdentity(string tokenFile, string role, Uri? endpoint, string region)
        : AssumeRoleWithWebIdentityCredentials(tokenFile, role, Variable("AWS_ROLE_SESSION_NAME") ?? "fabric-history")
    {
        protected override ICoreAmazonSTS CreateClient()
        {
            var config = new AmazonSecurityTokenServiceConfig { MaxErrorRetry = 1, Timeout = TimeSpan.FromSeconds(10) };
            config.SetEndpoint(endpoint, region);
            return new AmazonSecurityTokenServiceClient(new AnonymousAWSCredentials(), config);
        }
    }
}
